"""Starts a redis-server, or a kvd for Redis clients."""

import shutil
import subprocess
import tempfile

import harness


def current_server(name, program=None):
    """The program of a package that `./dev test` installs from conda-forge, such as "redis-server-8.8"."""
    folder = harness.BIN.parent / "servers"
    program = folder / name / "bin" / (program or name.rpartition("-")[0])
    if not program.exists():
        reason = folder / f"{name}.missing"
        why = reason.read_text().strip() if reason.exists() else "`./dev deps servers` installs it with micromamba"
        raise harness.SkipAnywhere(f"{name} is not installed: {why}")
    return str(program)


class Server:
    address = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        pass

    def last_words(self):
        """The end of the log, for a report on a server that crashed."""
        return ""


class Redis(Server):
    """A redis-server on a free port, without persistence. It ends with the `with` block."""

    def __init__(self, *more, program="redis-server"):
        harness.need_program("redis-server", "redis-server")
        self.directory = tempfile.mkdtemp(prefix="starling-redis-")
        self.address = harness.free_address()
        port = self.address.rsplit(":", 1)[1]
        flags = ["--bind", "127.0.0.1", "--port", port, "--save", "", "--appendonly", "no", "--dir", self.directory, *more]
        self.process = subprocess.Popen([program, *flags, "--loglevel", "warning"], stdout=subprocess.DEVNULL)

    def __enter__(self):
        harness.eventually(self._answers, "redis-server answers")
        return self

    def restart(self):
        """kill -9, and a new start at the same port."""
        self.process.kill()
        self.process.wait()
        self.process = subprocess.Popen(self.process.args, stdout=subprocess.DEVNULL)
        self.__enter__()

    def _answers(self):
        harness.check(self.process.poll() is None, "redis-server ended")
        done = subprocess.run(["redis-cli", "-p", self.address.rsplit(":", 1)[1], "ping"], capture_output=True, check=False)
        return done.stdout == b"PONG\n"

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)


class Kvd(Server):
    """One kvd from $STARLING_BIN or build/bin, alone in its cluster."""

    def __init__(self, *flags):
        self.lab, self.flags = harness.Lab(), flags

    def __enter__(self):
        self.lab.__enter__()
        self.node = self.lab.prepare("differential", *self.flags)
        try:
            self.node.start()
        except BaseException as error:
            self.lab.__exit__(type(error), error, None)
            raise
        self.address = self.node.doors["resp"]
        return self

    def __exit__(self, kind, error, trace):
        self.lab.__exit__(kind, error, trace)

    def last_words(self):
        return self.node.log_tail()


class RunningServer(Server):
    """A server that runs already."""

    def __init__(self, address):
        self.address = address
