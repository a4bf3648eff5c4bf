"""Celery, unmodified, with its queue and results on a cluster: an application at one node, its worker at the other."""

import contextlib
import gc
import os
import signal
import subprocess
import time

from harness import ROOT, Skip, check, check_equal, eventually, need_redis_py
from redis_py_scenarios import client_of

PATIENCE = 60
TEXTS = [f"the {animal} sees the {other}" for animal in ("cat", "dog", "owl", "fox") for other in ("hen", "cow", "pig")]


def url_of(node):
    return f"redis://{node.doors['resp']}/0"


class Application:
    """The side that sends the tasks of celery_tasks.py and reads their results."""

    def __init__(self, node):
        need_redis_py()
        try:
            import celery
        except ImportError:
            raise Skip("Celery is not installed (Debian package python3-celery)") from None
        self.app = celery.Celery("shop", broker=url_of(node), backend=url_of(node), set_as_current=False)
        self.chord = celery.chord

    def task(self, name, *args):
        return self.app.signature(f"celery_tasks.{name}", args)

    def send(self, name, *args, **options):
        return self.task(name, *args).apply_async(**options)


@contextlib.contextmanager
def worker(lab, node):
    """A worker with two processes. All three are killed in the end."""
    with open(lab.path / "worker.log", "a+") as log:
        process = subprocess.Popen(
            ["/usr/bin/python3", "-m", "celery", "-A", "celery_tasks", "-b", url_of(node), "--result-backend", url_of(node),
             "worker", "--concurrency", "2", "--loglevel", "info"],
            cwd=ROOT / "tests" / "e2e" / "support", env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"},
            stdout=log, stderr=log, start_new_session=True,
        )  # fmt: skip
        try:
            yield process
        except Exception as error:
            log.seek(0)
            error.add_note(f"log of the worker: {log.read()[-5000:]}")
            raise
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def scenario_celery(lab):
    """Celery: results, a chord, delays, retries and errors; the next worker repeats the task of one that is killed"""
    a, b = lab.cluster("a", "b")
    try:
        send_tasks(lab, a, b)
    finally:
        gc.collect()  # a result unsubscribes when it is collected, and would wait for a node that is gone


def send_tasks(lab, a, b):
    shop, r = Application(a), client_of(b)
    with worker(lab, b) as first:
        counts = [shop.send("count_words", text) for text in TEXTS]
        check_equal([result.get(PATIENCE)["the"] for result in counts], [2] * len(TEXTS), "words of each text")
        total = shop.chord([shop.task("count_words", text) for text in TEXTS], app=shop.app)(shop.task("add_up"))
        check_equal(total.get(PATIENCE), {"the": 24, "sees": 12, **dict.fromkeys(("cat", "dog", "owl", "fox"), 3),
                                          **dict.fromkeys(("hen", "cow", "pig"), 4)}, "words of all texts")  # fmt: skip
        check_equal(len(shop.app.control.ping(timeout=PATIENCE, limit=1)), 1, "workers that answer")
        later = time.time() + 1
        check(shop.send("now", countdown=1).get(PATIENCE) >= later, "a task with a countdown came too soon")
        check_equal(shop.send("fetch", 3).get(PATIENCE), 3, "retries")
        quotient = shop.send("divide", 1, 0)
        check_equal([type(quotient.get(PATIENCE, propagate=False)), quotient.state], [ZeroDivisionError, "FAILURE"], "an error")
        film = shop.send("render", 600)
        eventually(lambda: film.state == "PROGRESS", "the worker has begun")
        eventually(lambda: r.hlen("unacked") <= 1, "the worker has acknowledged the earlier tasks")
        os.killpg(first.pid, signal.SIGKILL)
    check_equal([r.hlen("unacked"), film.state], [1, "PROGRESS"], "the task of the worker that died")
    # The next worker looks for such tasks when it starts, and then every 100 seconds.
    eventually(lambda: r.zrange("unacked_index", 0, 0, withscores=True)[0][1] < time.time() - 2, "the task may be repeated")
    with worker(lab, b) as second:
        check_equal(film.get(PATIENCE), "again", "the task that the second worker repeats")
        eventually(lambda: not r.exists("celery", "unacked", "unacked_index", "unacked_mutex"), "the queue is empty")
        second.send_signal(signal.SIGTERM)
        check_equal(second.wait(PATIENCE), 0, "the exit status of a worker that is asked to end")
