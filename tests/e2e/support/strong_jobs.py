"""The events of an application, and the job that its workers import; see strong_library_scenarios.py."""

import json
import os


def record(*words):
    with open(os.environ["EVENTS"], "a") as events:
        events.write(json.dumps(words) + "\n")


def work(number):
    record("ran", number)
    return number
