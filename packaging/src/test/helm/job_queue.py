"""A reliable job queue whose clients know one address, and reconnect after an error."""
import collections
import itertools
import threading
import time

import redis

CLIENTS = 3
STEPS_PER_CONNECTION = 20


class JobQueue:
    """Runs within `with`. One producer keeps opening new connections; all other clients keep theirs."""

    def __init__(self, release):
        self.release, self.password = release, release.password()
        self.ids, self.acknowledged = itertools.count(), set()
        self.errors = collections.Counter()
        self.last_success, self.pause = {}, 0
        self.lock, self.stopped = threading.Lock(), threading.Event()
        self.threads = [threading.Thread(target=self._run, args=(f"{role}-{number}", step))
                        for role, step in (("producer", self._produce), ("worker", self._work))
                        for number in range(CLIENTS)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def take_figures(self):
        """Returns the longest time in which some client had no success, and the errors, since the last call."""
        with self.lock:
            figures = max(self.pause, time.monotonic() - min(self.last_success.values())), dict(self.errors)
            self.pause = 0
            self.errors.clear()
        return figures

    def lost_jobs(self):
        """Returns the acknowledged jobs that are neither done nor in a list, as one transaction sees them."""
        jobs, transaction = set(self.acknowledged), self.release.client().pipeline().smembers("done")
        for name in "jobs", *(f"worker-{number}" for number in range(CLIENTS)):
            transaction.lrange(name, 0, -1)
        return jobs.difference(*transaction.execute())

    def _run(self, name, step):
        client = password = None
        with self.lock:
            self.last_success[name] = time.monotonic()
        for count in itertools.count():
            if self.stopped.wait(0.1 if step == self._produce or not client else 0):
                return
            try:
                renews = name == "producer-0" and count % STEPS_PER_CONNECTION == 0
                if not client or renews or password != self.password:
                    password = self.password
                    client = self.release.client(password)
                step(client, name)
                with self.lock:
                    now = time.monotonic()
                    self.pause, self.last_success[name] = max(self.pause, now - self.last_success[name]), now
            except redis.RedisError as e:
                client = None
                with self.lock:
                    self.errors[type(e).__name__, str(e)] += 1

    def _produce(self, client, _):
        job = str(next(self.ids))
        client.lpush("jobs", job)
        self.acknowledged.add(job)

    @staticmethod
    def _work(client, name):
        # A job whose reply was lost is still in the worker's list.
        if job := client.lindex(name, 0) or client.blmove("jobs", name, 0.2, "RIGHT", "LEFT"):
            client.pipeline().sadd("done", job).lrem(name, 1, job).execute()
