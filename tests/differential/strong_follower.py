"""Three voters whose keys are all strong, and which must answer like one Redis at a follower."""

from servers import Server, harness


class StrongFollower(Server):
    def __init__(self, *flags):
        harness.keep_files_in_memory()
        self.lab, self.flags = harness.Lab(), flags

    def __enter__(self):
        self.lab.__enter__()
        try:
            self.nodes = self.lab.cluster("a", "b", "c", flags=self.flags)
            self.nodes[0].ok("strong", "add", "--prefix", "", "--voters", "a,b,c")
            leader = self.nodes[0].status()["strong"]["leader"]
        except BaseException as error:
            self.lab.__exit__(type(error), error, None)
            raise
        self.address = next(node.doors["resp"] for node in self.nodes if node.name != leader)
        return self

    def __exit__(self, kind, error, trace):
        self.lab.__exit__(kind, error, trace)

    def last_words(self):
        return "\n".join(node.log_tail() for node in self.nodes)
