"""Clients that keep a node busy."""

import threading

import resp_client
from harness import check, eventually


class BusyClients:
    """One connection for each command, which it repeats without a pause until the `with` block ends."""

    def __init__(self, node, commands):
        self.node, self.answers, self.problems, self.stop = node, 0, [], threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=[command]) for command in commands]

    def repeat(self, command):
        client = resp_client.Connection(self.node.doors["resp"], 2)
        try:
            while not self.stop.is_set():
                if resp_client.is_error(reply := client.ask(*command)):
                    self.problems.append(reply)
                self.answers += 1
        except resp_client.Closed as error:
            self.problems.append(error)
        client.close()

    def __enter__(self):
        for thread in self.threads:
            thread.daemon = True
            thread.start()
        eventually(lambda: self.answers >= len(self.threads), "the load runs")
        return self

    def __exit__(self, kind, *_):
        self.stop.set()
        for thread in self.threads:
            thread.join()
        check(kind or not self.problems, f"the busy clients got {self.problems[:3]}")
