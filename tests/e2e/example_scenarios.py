"""The applications of examples/, unchanged: on redis-server, on any node, on both sides of a cut, and after it."""

import concurrent.futures
import functools
import importlib.util
import io
import itertools

from harness import ROOT, TooLate, check_equal, count_up, cut_off, eventually, need_program, need_redis_py
from semantics_scenarios import converge


class Applications:
    """Calls the main functions of the programs and keeps their output. (The test of the tutorial starts them as processes.)
    A {name} in an argument stands for the output of an earlier call, or for a file."""

    def __init__(self, **known):
        need_redis_py()
        self.known, self.printed, self.modules = known, [], {}

    def module(self, name):
        if name not in self.modules:
            spec = importlib.util.spec_from_file_location(name, ROOT / "examples" / f"{name}.py")
            self.modules[name] = importlib.util.module_from_spec(spec)
            spec.loader.exec_module(self.modules[name])
        return self.modules[name]

    def run(self, address, line, expected=None, remember=None):
        name, *words = line.split()
        module, output = self.module(name), io.StringIO()
        module.print = functools.partial(print, file=output)  # other scenarios run in other threads
        try:
            module.main(f"redis://{address}", *(word.format(**self.known) for word in words))
        except SystemExit as end:
            module.print(end)
        said = output.getvalue().removesuffix("\n")
        if remember:
            self.known[remember] = said
        else:
            self.printed.append((line, said))
        if expected is not None:
            check_equal(said, expected, f"{line} at {address}")


def scenario_applications_on_redis_and_on_kvd(lab):
    """the applications print the same on redis-server and on any node of a cluster that is whole"""
    need_program("redis-server", "redis-server")
    from servers import Redis

    a, b = lab.cluster("a", "b")
    page = lab.path / "page"
    page.write_text("news")
    lines = [
        "session_store visit {session} /apples", "session_store put {session} apples", "session_store put {session} apples",
        "session_store show {session}", "session_store logout {session}", "session_store show {session}",
        "session_store put {session} pears", "cache read {page}", "cache read {page}", "cache changed {page}", "cache read {page}",
        "leaderboard played ada 10", "leaderboard played bob 15", "leaderboard played ada 7", "leaderboard top",
        "leaderboard top 1", *["rate_limiter ask ada"] * 6, "rate_limiter show ada",
        "taxis at ada 13.40 52.52", "taxis at bob 13.45 52.50", "taxis near 13.41 52.52 3", "taxis at bob 13.42 52.52",
        "taxis near 13.41 52.52 3", "taxis off ada", "taxis near 13.41 52.52 3", "visitors saw home ann bob",
        "visitors saw home ann cyd", "visitors saw shop ann dora", "visitors count home", "visitors count home shop",
        "stock load", "stock deliver berlin lamps 5", "stock sell berlin lamps 4", "stock sell berlin lamps 4", "stock show lamps",
    ]  # fmt: skip
    printed = []
    with Redis() as server:
        for addresses in ([server.address], [a.doors["resp"], b.doors["resp"]]):
            applications = Applications(page=page)
            applications.run(addresses[0], "session_store login ada", remember="session")
            for i, line in enumerate(lines):
                if len(addresses) > 1:
                    converge(a, b)  # the next request goes to the other node
                applications.run(addresses[i % len(addresses)], line)
            printed.append(applications.printed)
    check_equal(printed[1], printed[0], "printed on kvd and on redis-server")
    check_equal(printed[0][3][1], "ada, 1 visits, the last to /apples\n  apples: 2", "a session")
    check_equal([said for line, said in printed[0] if line.startswith("cache read")],
                ["news (made)", "news (from the cache)", "news (made)"], "a page")  # fmt: skip
    return f"{len(lines) + 1} runs on each"


def scenario_applications_on_both_sides_of_a_cut(lab):
    """the applications go on on both sides of a cut, and all nodes agree afterwards"""
    a, b, c = lab.cluster("a", "b", "c")
    page, other_page = lab.path / "page", lab.path / "other page"
    applications = Applications(page=page, other_page=other_page)
    on_a, on_b, on_c = (node.doors["resp"] for node in (a, b, c))
    page.write_text("old news")
    other_page.write_text("old")
    applications.run(on_a, "session_store login ada", remember="session")
    applications.run(on_a, "session_store login bob", remember="other")
    for line in ("session_store put {session} apples", "session_store put {other} apples", "leaderboard played ada 10",
                 "taxis at ada 13.40 52.52", "taxis at bob 13.45 52.50", "visitors saw home ann bob", "rate_limiter ask ada", "rate_limiter ask ada", "rate_limiter ask ada"):  # fmt: skip
        applications.run(on_a, line)
    applications.run(on_a, "cache read {page}", "old news (made)")
    applications.run(on_a, "cache read {other_page}", "old (made)")
    converge(a, b, c)
    applications.run(on_c, "cache read {page}", "old news (from the cache)")
    with cut_off(c):
        for node in (a, b):
            eventually(lambda n=node: count_up(n) == 1, f"{node.name} notices that c is cut off")
        page.write_text("news")
        other_page.write_text("new")
        for address, line, expected in [
            (on_a, "session_store put {session} pears", ""),
            (on_c, "session_store put {session} apples", ""),
            (on_c, "session_store visit {session} /checkout", ""),
            (on_b, "session_store logout {other}", ""),
            (on_c, "session_store put {other} plums", ""),
            (on_c, "session_store show {other}", "bob, 0 visits, the last to nothing\n  apples: 1\n  plums: 1"),
            (on_a, "leaderboard played ada 30", ""),
            (on_c, "leaderboard played ada 20", ""),
            (on_c, "leaderboard played bob 25", ""),
            (on_c, "leaderboard top", "1. ada: 30 points, best game 20\n2. bob: 25 points, best game 25"),
            (on_a, "cache changed {page}", ""),
            (on_a, "cache read {page}", "news (made)"),
            (on_c, "cache read {page}", "old news (from the cache)"),
            (on_a, "cache changed {other_page}", ""),
            (on_c, "cache changed {other_page}", ""),
            (on_a, "cache read {other_page}", "new (made)"),
            (on_c, "cache read {other_page}", "new (made)"),
            (on_a, "rate_limiter ask ada", "allowed: request 4 of 5"),
            (on_a, "rate_limiter ask ada", "allowed: request 5 of 5"),
            (on_a, "rate_limiter ask ada", "refused: request 6 of 5"),
            (on_c, "rate_limiter ask ada", "allowed: request 4 of 5"),
            (on_a, "taxis at ada 13.42 52.52", ""),
            (on_c, "taxis off ada", ""),
            (on_c, "taxis off bob", ""),
            (on_c, "taxis at cyd 13.38 52.51", ""),
            (on_c, "taxis near 13.41 52.52 3", "cyd, 2.3 km away"),
            (on_a, "visitors saw home bob cyd", ""),
            (on_c, "visitors saw home ann cyd dora", ""),
            (on_a, "visitors count home", "3 visitors"),
        ]:
            applications.run(address, line, expected)
    converge(a, b, c)
    for address in (on_a, on_b, on_c):
        for line, expected in [
            ("session_store show {session}", "ada, 1 visits, the last to /checkout\n  apples: 2\n  pears: 1"),
            ("session_store show {other}", "not logged in"),
            ("leaderboard top", "1. ada: 60 points, best game 30\n2. bob: 25 points, best game 25"),
            ("cache read {page}", "news (from the cache)"),
            ("rate_limiter show ada", "7 requests"),
            ("taxis near 13.41 52.52 3", "ada, 0.7 km away\ncyd, 2.3 km away"),
            ("visitors count home", "4 visitors"),
        ]:
            applications.run(address, line, expected)
    applications.run(on_a, "cache read {other_page}", "new (made)")  # neither side had this generation
    applications.run(on_c, "rate_limiter ask ada", "refused: request 8 of 5")
    return f"{len(applications.printed)} runs"


def scenario_a_chat_and_a_queue(lab):
    """the chat and the work queue: listeners and workers at three nodes, and the same program on redis-server"""
    need_program("redis-server", "redis-server")
    from servers import Redis

    applications = Applications()
    chat, work_queue = applications.module("chat"), applications.module("work_queue")
    jobs = [f"job {i:02}" for i in range(60)]

    def talk_and_work(addresses):
        urls = [f"redis://{address}" for address in addresses]
        listen = lambda url: list(itertools.islice(chat.Chat(url).listen("lobby"), 50))  # noqa: E731
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            listeners = [pool.submit(listen, url) for url in urls]
            for i in range(50):
                chat.Chat(urls[0]).say("lobby", "ada", f"line {i}")
            check_equal([one.result(60) for one in listeners], [[("ada", f"line {i}") for i in range(50)]] * 3, "what all hear")

            work_queue.WorkQueue(urls[0]).add(*jobs)
            taken = []

            def work(name, url):
                queue = work_queue.WorkQueue(url)
                while len(set(taken)) < len(jobs):
                    job = queue.take(name)
                    taken.append(job)
                    queue.end(name, job)
                    if len(set(taken)) == len(jobs):
                        queue.add("go home", "go home", "go home", "go home")  # for those who wait

            workers = [pool.submit(work, f"worker {i}", url) for i, url in enumerate(urls)]
            for worker in workers:
                worker.result(60)
            return taken

    nodes = lab.cluster("a", "b", "c")
    with Redis() as server:
        talk_and_work([server.address] * 3)
    taken = talk_and_work([node.doors["resp"] for node in nodes])
    converge(*nodes)
    done = work_queue.WorkQueue(f"redis://{nodes[0].doors['resp']}").done()
    check_equal(sorted(done.keys() - {"go home"}), jobs, "jobs that were done")
    twice = len(taken) - len(set(taken))
    if twice >= 20:  # a node takes the jobs of another one that it has not heard in time
        raise TooLate(f"{twice} jobs were taken twice")
    return f"{len(taken)} jobs taken by three nodes"
