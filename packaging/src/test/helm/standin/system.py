"""Programs, threads and waits."""
import os
import subprocess
import threading
import time
import traceback


def run(*command, stdin=None):
    """Returns the output. Raises RuntimeError with the errors if the program fails."""
    words = [str(word) for word in command]
    result = subprocess.run(words, input=stdin, capture_output=True, text=True)
    if result.returncode:
        raise RuntimeError(f"{' '.join(words)}: {result.stderr}{result.stdout}")
    return result.stdout


def spawn(log, *command, **options):
    with open(log, "a") as output:
        return subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output,
                                stderr=output, **options)


def background(function, *arguments):
    """A failure ends the process: a cluster that lacks a part would only let tests time out."""
    def guarded():
        try:
            function(*arguments)
        except Exception:
            traceback.print_exc()
            os._exit(1)
    threading.Thread(target=guarded, daemon=True).start()


def wait_until(what, condition, seconds=180):
    """Returns the first true result. A failed request or program counts as false."""
    deadline, error = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except (OSError, RuntimeError) as e:
            error = e
        time.sleep(0.5)
    raise AssertionError(f"not within {seconds} s: {what}") from error


def write_script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
