#!/usr/bin/python3 -B
"""Goal: the procedures of docs/guide/kubernetes.md keep their promises. Method: follow them in the stand-in cluster.

    ./cluster /tmp/cluster ./test_cluster.py [-k NAME]
"""
import contextlib
import json
import os
import time
import unittest
from datetime import datetime, timezone

import redis

from job_queue import JobQueue
from release import ROOT, STANDIN, Release, get, helm, kubectl
from standin.servers import S3_ENDPOINT
from standin.system import run, wait_until

MAX_PAUSE_SECONDS = 3
BUCKET = f"s3.endpoint={S3_ENDPOINT},s3.existingSecret=s3"


def create_plugin():
    """Puts the example plugin into a ConfigMap, and returns the value that loads it."""
    tools, classes, jar = os.environ["JAVA_HOME"] + "/bin", STANDIN / "window", STANDIN / "window.jar"
    run(f"{tools}/javac", "-p", os.environ["NOKV_DISTRIBUTION"] + "/lib", "-d", classes,
        *ROOT.glob("examples/redis-window/src/main/java/**/*.java"))
    run(f"{tools}/jar", "-cf", jar, "-C", classes, ".")
    kubectl("create", "configmap", "window", f"--from-file={jar}")
    return "plugins.window.configMap.name=window"


def uids(release):
    return {pod["metadata"]["uid"] for pod in release.pods()}


class ClusterTest(unittest.TestCase):
    def install(self, name, *values):
        release = Release(name)
        self.addCleanup(release.uninstall)
        release.install(*values)
        return release

    @contextlib.contextmanager
    def unnoticed(self, queue, what):
        yield
        pause, errors = queue.take_figures()
        print(f"{what}: {len(queue.acknowledged)} jobs, longest pause {pause:.2f} s, errors {errors}", flush=True)
        self.assertEqual(set(), queue.lost_jobs())
        with self.subTest(what):
            self.assertLessEqual(pause, MAX_PAUSE_SECONDS)
            self.assertLessEqual({kind for kind, _ in errors}, {"ConnectionError", "BusyLoadingError"})
            for pod in queue.release.pods():
                self.assertEqual(0, pod["status"]["containerStatuses"][0]["restartCount"])

    def test_a_queue_survives_upgrade_eviction_and_a_lost_volume(self):
        release = self.install("nokv-queue")
        release.await_service()
        secrets = release.secret("auth"), release.secret("tls")
        with JobQueue(release) as queue:
            with self.unnoticed(queue, "install"):
                self.assertEqual(3, len({pod["spec"]["nodeName"] for pod in release.pods()}))
                self.assertEqual({"master"}, {release.client(pod=pod).info()["role"] for pod in (1, 2, 3)})
                self.assertRaises(redis.AuthenticationError, release.client("").ping)
                wait_until("the launcher sees all stores", lambda: "warning" not in release.launcher("processes"))
                self.assertRaisesRegex(RuntimeError, "installed with 3", release.upgrade, "replicas=5")

            with self.unnoticed(queue, "upgrade"):
                before = uids(release)
                release.upgrade("image.tag=next")
                self.assertFalse(before & uids(release))
                self.assertEqual(secrets, (release.secret("auth"), release.secret("tls")))

            with self.unnoticed(queue, "eviction of the primary"):
                primary, before = release.primary(), uids(release)
                release.evict(primary)
                self.assertRaisesRegex(RuntimeError, "disruption budget", release.evict, primary % 3 + 1)
                wait_until("the pod is replaced", lambda: uids(release) - before)
                release.await_rollout()

            with self.unnoticed(queue, "volume deleted during an upgrade"):
                self.lose_volume_during_upgrade(release)

    def lose_volume_during_upgrade(self, release):
        """The controller deletes pod 2 although pod 1 is gone. Only the delayed stop of pod 2 keeps the quorum."""
        def pod_2():
            return get("pod", f"{release.name}-2")["metadata"]

        # A partition holds the upgrade after pod 3, and cordons keep pod 1 away, so that no race decides.
        def hold_at(partition):
            kubectl("patch", "statefulset", release.name, "-p",
                    '{"spec": {"updateStrategy": {"rollingUpdate": {"partition": %d}}}}' % partition)

        volume, old = get("pvc", f"data-{release.name}-1")["spec"]["volumeName"], pod_2()["uid"]
        hold_at(2)
        release.upgrade("config.resp.max_connections=5000")
        kubectl("cordon", "--selector=kubernetes.io/hostname")
        try:
            release.destroy(1)
            hold_at(0)
            wait_until("pod 2 terminates", lambda: "deletionTimestamp" in pod_2(), 30)
            time.sleep(12)
            self.assertEqual(old, pod_2()["uid"])
        finally:
            kubectl("uncordon", "--selector=kubernetes.io/hostname")
        release.await_rollout()
        release.await_tolerance(1)
        self.assertNotEqual(volume, get("pvc", f"data-{release.name}-1")["spec"]["volumeName"])
        self.assertEqual({"maxclients": "5000"}, release.client(pod=2).config_get("maxclients"))

    def test_a_queue_survives_a_password_rotation(self):
        release = self.install("nokv-rotation")
        release.await_service()
        old, new = release.password(), "new nopass $(HOME) \"ü"
        with JobQueue(release) as queue, self.unnoticed(queue, "password rotation"):
            release.upgrade(f"auth.secondPassword={new}")
            before = uids(release)
            release.upgrade(f"auth.password={new}", f"auth.secondPassword={old}")
            self.assertEqual(before, uids(release))
            queue.password = release.password()
            release.upgrade("auth.secondPassword=")
        for pod in 1, 2, 3:
            self.assertTrue(release.client(new, pod).ping())
            self.assertRaisesRegex(redis.RedisError, "invalid username-password", release.client(old, pod).ping)

    def test_a_faulty_value_reaches_no_old_pod(self):
        release = self.install("nokv-faulty")
        release.await_service().set("key", "kept")
        password = release.password()
        self.assertRaisesRegex(RuntimeError, "persistence is fixed", release.upgrade,
                               "persistence.size=20Gi", "auth.password=other")
        self.assertEqual(password, release.password())
        generation = get("statefulset", release.name)["metadata"]["generation"]
        self.assertRaisesRegex(RuntimeError, "validate", release.begin_upgrade, "config.resp.maxmemory=lots")
        self.assertIn("resp.maxmemory", kubectl("logs", "job/nokv-faulty-validate"))
        self.assertEqual(generation, get("statefulset", release.name)["metadata"]["generation"])
        release.upgrade(BUCKET, "backup.to=s3://backups/corrected", "config.resp.maxmemory=1GiB")
        self.assertEqual("kept", release.client().get("key"))

        helm("uninstall", release.name)
        wait_until("the pods terminate", lambda: "Terminating" in kubectl("get", "pods", release.selector), 30)
        self.assertRaisesRegex(RuntimeError, "still terminating", release.begin_install)

    def test_a_backup_with_plugin_data_restores_into_any_size(self):
        common = BUCKET, create_plugin(), "config.backup_series.interval=2s"
        source = self.install("nokv-source", *common, "backup.to=s3://backups/first")
        client = source.await_service()
        client.execute_command("WINDOW.HIT", "visits", 3600)
        client.set("state", "good")
        self.await_backup(source, "s3://backups/first")
        moment = datetime.now(timezone.utc).isoformat()
        time.sleep(1)
        client.set("state", "latest")
        self.await_backup(source, "s3://backups/first")
        self.assertRaisesRegex(RuntimeError, "only to a new release", source.upgrade,
                               "backup.to=", "restore.from=s3://backups/first")
        source.uninstall()

        for replicas, at, state in (3, "", "latest"), (1, moment, "good"):
            copy = self.install(f"nokv-copy{replicas}", *common, f"replicas={replicas}",
                                "restore.from=s3://backups/first", f"restore.at={at}")
            self.assertRaisesRegex(RuntimeError, "NotFound", get, "service", copy.name)
            copy.upgrade("restore.from=", "restore.at=", f"backup.to=s3://backups/{copy.name}")
            client = copy.await_service()
            self.assertEqual(state, client.get("state"))
            self.assertEqual(1, client.execute_command("WINDOW.COUNT", "visits"))
            self.await_backup(copy, f"s3://backups/{copy.name}")
            copy.uninstall()

    def await_backup(self, release, series):
        """Waits until the present moment can be restored."""
        now = datetime.now(timezone.utc)

        def covered():
            # An idle store adds no backup.
            release.client().incr("writes")
            periods = json.loads(release.launcher("backup", "list", series, "--json"))["restorable"]
            return periods and datetime.fromisoformat(periods[-1]["to"]) > now
        wait_until(f"a backup in {series}", covered)

    def test_a_failed_restore_gets_no_clients(self):
        release = Release("nokv-failed")
        self.addCleanup(release.uninstall)
        release.begin_install(BUCKET, "replicas=1", "restore.from=s3://backups/missing")
        wait_until("the log names the backup", lambda: "missing" in kubectl("logs", "nokv-failed-1", "-c", "restore"))
        self.assertRaisesRegex(RuntimeError, "restore has not succeeded", release.upgrade, "restore.from=")

    def test_recover_keeps_the_data_of_the_last_volume(self):
        release = self.install("nokv-recover")
        self.assertEqual([True, 2], release.await_service().pipeline(False).set("key", "kept").wait(2, 20000).execute())
        self.assertRaisesRegex(RuntimeError, "majority of the pods is ready", release.upgrade, "recover.store=2")
        for replicas in 4, 3:
            kubectl("scale", "statefulset", release.name, f"--replicas={replicas}")
        release.destroy(1, 3)
        wait_until("the log advises recover", lambda: "launcher recover" in kubectl("logs", "nokv-recover-2"), 90)
        wait_until("no pod is ready", lambda: not get("statefulset", release.name)["status"].get("readyReplicas"), 30)

        release.begin_upgrade("recover.store=2")
        self.assertIn("may_be_missing", kubectl("logs", "--tail=-1", "-l", "job-name=nokv-recover-recover"))
        self.assertIn("delete pvc data-nokv-recover-1 data-nokv-recover-3\n", helm("get", "notes", release.name))
        kubectl("delete", "job", "nokv-recover-recover")
        kubectl("delete", "pvc", "data-nokv-recover-1", "data-nokv-recover-3", "--timeout=60s")
        release.upgrade("recover.store=0")
        release.await_tolerance(1)
        for pod in 1, 2, 3:
            self.assertEqual("kept", release.client(pod=pod).get("key"))

    def test_five_pods_with_tls_survive_the_loss_of_two(self):
        release = self.install("nokv-five", "replicas=5", "tls.clients=true")
        release.use_tls()
        release.await_service().set("key", "kept")
        release.await_tolerance(2)
        subscriber = release.client(pod=5).pubsub(ignore_subscribe_messages=True)
        subscriber.subscribe("news")
        publisher = release.client(pod=1)
        wait_until("a message crosses pods", lambda: publisher.publish("news", "x") and subscriber.get_message(), 30)
        release.destroy(1, 2)
        self.assertEqual("kept", release.client(pod=5).getset("key", "changed"))
        release.await_rollout()
        release.await_tolerance(2)

    def test_a_single_pod_keeps_data_and_password_and_gets_no_twin(self):
        release = self.install("nokv-single", "replicas=1", "config.resp.users={app on >secret ~* +@all}")
        password = release.password()
        release.await_service().set("key", "kept")
        self.assertTrue(release.client().auth("secret", "app"))
        self.assertRaises(redis.AuthenticationError, release.client("").ping)
        release.launcher("stats")
        kubectl("scale", "statefulset", release.name, "--replicas=2")
        wait_until("pod 2 has failed", lambda: "CrashLoopBackOff" in kubectl("get", "pods", release.selector))
        self.assertIn("fixed size", kubectl("logs", "nokv-single-2"))
        release.uninstall()

        self.assertRaisesRegex(RuntimeError, "installed with 1", release.install, "replicas=3")
        release.install("replicas=1", "auth.existingSecret=nokv-single-auth", "tls.existingSecret=nokv-single-tls")
        self.assertEqual("kept", release.await_service().get("key"))
        self.assertEqual(password, release.password())


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
