"""The tasks of a Celery application whose jobs are chords; see strong_library_scenarios.py."""

from celery import Celery
from strong_jobs import record, work

PARTS = 3

app = Celery("strong_chords")


@app.task
def part(number, index):
    record("part", number, index)
    return [number, index]


@app.task
def join(parts, number):
    work(number)
    return number if parts == [[number, index] for index in range(PARTS)] else parts
