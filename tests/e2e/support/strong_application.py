"""Applications with Celery, RQ and redis-py, for strong_library_scenarios.py. That file describes arguments and events."""

import itertools
import os
import sys
import threading
import time

import redis
from strong_jobs import record

LIBRARY, ADDRESS, PHASE, COUNT = sys.argv[1:]
RESULT_TIMEOUT = float(os.environ["RESULT_TIMEOUT"])


def connect():
    return redis.Redis.from_url(f"redis://{ADDRESS}/0")


def celery_caller():
    import celery
    from strong_chords import PARTS, app, join, part

    app.conf.update(broker_url=f"redis://{ADDRESS}/1", result_backend=f"redis://{ADDRESS}/1")

    def call(number):
        result = celery.chord([part.s(number, index) for index in range(PARTS)], app=app)(join.s(number))
        record("accepted", number, result.id)
        record("result", number, result.get(RESULT_TIMEOUT))

    return call


def rq_caller():
    import rq

    queue = rq.Queue(PHASE, connection=connect())

    def call(number):
        job = queue.enqueue("strong_jobs.work", number)
        record("accepted", number, job.id)
        end = time.monotonic() + RESULT_TIMEOUT
        while job.get_status() != "finished":
            if time.monotonic() > end:
                raise TimeoutError(f"job {number} has no result")
            time.sleep(0.02)
        record("result", number, job.result)

    return call


def incr_caller():
    client = connect()
    return lambda number: record("accepted", number, client.incr(f"id:{PHASE}"))


def watch_caller():
    client, key = connect(), f"id:{PHASE}"

    def increment(pipeline):
        value = int(pipeline.get(key) or 0) + 1
        pipeline.multi()
        pipeline.set(key, value)
        return value

    return lambda number: record("accepted", number, client.transaction(increment, key, value_from_callable=True))


def call_until(is_stopped, numbers, call):
    while not is_stopped.is_set() and (number := next(numbers)) < float(COUNT):
        try:
            call(number)
        except Exception as error:  # each library has errors of its own
            record("error", repr(error))
            time.sleep(0.1)


def main():
    make_caller = {"celery": celery_caller, "rq": rq_caller, "incr": incr_caller, "watch": watch_caller}[LIBRARY]
    is_stopped, numbers = threading.Event(), itertools.count()
    callers = [threading.Thread(target=call_until, args=(is_stopped, numbers, make_caller())) for _ in range(6)]
    for caller in callers:
        caller.start()
    threading.Thread(target=lambda: (sys.stdin.read(), is_stopped.set()), daemon=True).start()
    for caller in callers:
        caller.join()
    record("end")
    threading.Event().wait()


if __name__ == "__main__":
    main()
