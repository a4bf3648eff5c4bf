"""The page for people at the admin door, in a browser, and `kvctl top`. With STARLING_PICTURES=DIR its screenshots stay there."""

import json
import os
import pathlib
import shutil
import signal

from browser import ENTER, TAB, Browser
from harness import check, check_contains, check_equal, eventually
from terminal import Terminal


def keep(browser, name):
    if "STARLING_PICTURES" in os.environ:
        browser.picture(pathlib.Path(os.environ["STARLING_PICTURES"]) / f"{name}.png")


def focus_on(browser, selector):
    """Reaches an element with the Tab key alone."""
    for _ in range(30):
        if browser.run("return document.activeElement === document.querySelector(arguments[0])", selector):
            return
        browser.press(TAB)
    check(False, f"the Tab key does not reach {selector}")


def scenario_page(lab):
    """the page tells a partition, its conflict and its end, by keyboard alone"""
    a, b, c = lab.cluster("a", "b", "c", flags=["--allow-faults"])
    a.ok("set", "greeting", "hello")
    a.wait_converged()
    with Browser() as browser:
        def told(part):
            eventually(lambda: part in browser.text("#state"), f"{part!r} in the state of the page")

        browser.open(f"http://{a.doors['http']}/")
        told("have the same writes")
        check_equal(browser.run("return document.querySelectorAll('#rows tr').length"), 3, "members in the table")
        keep(browser, "together")

        focus_on(browser, "#compare")
        browser.press(ENTER)
        eventually(lambda: "have the same data" in browser.text("#compared"), "the digests are compared")
        patterns = browser.run("return [...document.querySelectorAll('#rows .digest')].map((one) => one.title)")
        check_equal((len(patterns), len(set(patterns))), (3, 1), "digests and different ones")

        c.ok("partition", "b")  # else it hands the writes of one side to the other
        a.ok("partition", "b")
        told("does not reach b")
        a.ok("set", "greeting", "from <b>a</b>")
        b.ok("set", "greeting", "from b")
        told("wait for it")
        eventually(lambda: "not over" in browser.text("#events"), "the fault is on the page while it lasts")
        keep(browser, "split")
        browser.appearance(dark=True, width=390, height=2600)
        keep(browser, "split_dark_phone")
        check(browser.run("return document.documentElement.scrollWidth <= 390"), "the page fits a phone")
        a.ok("heal", "b")
        c.ok("heal", "b")
        told("have the same writes")
        eventually(lambda: "greeting" in browser.text("#lines"), "the conflict is on the page")
        check_contains(browser.text("#lines"), "<b>a</b>", "a value is text, not markup")
        check_contains(browser.text("#events"), "cut on purpose", "the log of faults")

        focus_on(browser, "input[name=key]")
        browser.press("greeting" + ENTER)
        eventually(lambda: "greeting" in browser.text("#answer"), "the answer to why")
        keep(browser, "after")
        check_equal(browser.complaints(), [], "complaints of the browser")


def answer_with(browser, path, change):
    """From now on the page gets the node's JSON of this path after the statements `change` have changed `json`."""
    browser.run(f"""const usual = window.usualFetch ??= window.fetch;
        window.fetch = async (url, options) => {{
          const answer = await usual(url, options);
          if (!url.endsWith('{path}')) return answer;
          const json = await answer.json();
          {change};
          return Response.json(json);
        }}""")


def shows(browser, selector, part):
    eventually(lambda: part in browser.text(selector), f"{part!r} in {selector} of the page")


def scenario_page_tells_trouble(lab):
    """the page shows a reason that names a member, and a node that hangs"""
    a, _ = lab.cluster("a", "b")
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        shows(browser, "#state", "All members are connected")
        answer_with(browser, "/health", "json.problems.push({code: 'clock_skew', text: 'the clock of b is 3600 s ahead'})")
        shows(browser, "#state", "the clock of b is 3600 s ahead")
        a.process.send_signal(signal.SIGSTOP)
        try:
            shows(browser, "#state", "This node does not answer")
        finally:
            a.process.send_signal(signal.SIGCONT)
        shows(browser, "#state", "This node serves clients")


def scenario_page_compares(lab):
    """the page tells writes on their way from different data, keeps its answer, and tells a replaced member from its successor"""
    a, b = lab.cluster("a", "b")
    b.kill()
    shutil.rmtree(b.data)
    b.start()
    a.wait_converged(absent=["b"])
    with Browser() as browser:
        def compare(part):
            browser.run("document.getElementById('compare').click()")
            shows(browser, "#compared", part)

        browser.open(f"http://{a.doors['http']}/")
        shows(browser, "#rows", "not connected")
        compare("have the same data")
        rows = browser.run("""return [...document.querySelectorAll('#rows tr')]
            .map((row) => [row.cells[1].innerText, row.querySelector('.digest') !== null])""")
        check_equal(dict(rows), {"this node": True, "connected": True, "not connected": False}, "members with a digest")
        differ = "json.converged = false; for (const one of json.members) if (one.digest) Object.assign(one, {converged: false, %s})"
        answer_with(browser, "/digests", differ % "version_equal: true")
        compare("The data differs at b")
        answer_with(browser, "/digests", differ % "version_equal: false")
        compare("b could not be compared")
        answer_with(browser, "/health", "for (const peer of json.peers) peer.behind_ops = 777")
        shows(browser, "#rows", "777")
        check_contains(browser.text("#compared"), "could not be compared", "the answer after further writes")


def scenario_page_with_long_texts(lab):
    """the page tells long names apart, wraps a long key, and names the database of a conflict"""
    a, b = lab.cluster("starling-0", "starling-1")
    key = "L" * 500
    b.ok("partition")
    for node in (a, b):
        node.ok("--db", "7", "set", key, node.name)
    b.ok("heal")
    a.wait_converged()
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        shows(browser, "#lines", "(database 7)")
        labels = browser.run("return [...document.querySelectorAll('#map .name')].map((one) => one.textContent)")
        check_equal(sorted(labels), ["…arling-0", "…arling-1"], "names in the picture")
        browser.run("const form = document.forms.ask; form.key.value = arguments[0]; form.db.value = 7; form.requestSubmit()", key)
        shows(browser, "#answer", key[:20])
        check(browser.run("return document.documentElement.scrollWidth <= innerWidth"), "the page fits the window")


def scenario_page_with_login(lab):
    """the page takes a login from its address, and shows faults to a user who may not see conflicts"""
    a = lab.node("a", "--max-clients", "100")  # else a low limit of open files is a fault on the page
    a.ok("redis", "ACL", "SETUSER", "watcher", "on", ">p@ss", "+crdt.status")
    a.ok("redis", "ACL", "SETUSER", "default", "resetpass", ">top")
    eventually(lambda: a.http("/health")[0] == 401, "the pages want a login")
    with Browser() as browser:
        browser.open(f"http://watcher:p%40ss@{a.doors['http']}/")
        shows(browser, "#state", "This node serves clients")
        shows(browser, "#events", "None.")


def scenario_top(lab):
    """kvctl top shows the links of every member, and a dead one"""
    a, b = lab.cluster("a", "b")
    a.ok("set", "k", "1")
    a.wait_converged()
    eventually(lambda: "all have the same writes" in a.ok("top"), "kvctl top shows that all are equal")
    nodes = json.loads(a.ok("top", "-o", "json"))["nodes"]
    check_equal([node["name"] for node in nodes], ["a", "b"], "members of kvctl top")
    b.kill()
    eventually(lambda: "partitioned" in a.ok("top"), "the dead member is noticed")
    check_contains(a.ok("top"), "no answer", "kvctl top with a dead member")


def scenario_top_with_changing_members(lab):
    """kvctl top tells a replaced member, a forgotten node and a node that has not joined from members that serve"""
    a, b = lab.cluster("a", "b")
    b.kill()
    shutil.rmtree(b.data)
    b.start()
    frame = eventually(lambda: "2 members: connected" in (shown := a.ok("top")) and shown, "the wiped member counts once")
    check_equal(sorted(line.split()[1] for line in frame.splitlines() if line.startswith("b ")), ["replaced", "serves"], "rows of b")
    b.stop()
    a.ok("forget", "--force", *(member["node"] for member in a.status()["members"]))
    b.launch()
    eventually(lambda: "not ready: b" in b.kvctl("top").stdout, "the headline of a forgotten node")
    b.kill()
    a.stop()
    c = lab.prepare("c", join=[a])
    c.launch()
    eventually(lambda: "1 member: not ready: c" in c.kvctl("top").stdout, "the headline of a node that has not joined")


def scenario_top_on_a_screen(lab):
    """kvctl top fits 80 columns and 24 rows, and goes on while its node is down"""
    a, b, c = lab.cluster("starling-0", "starling-1", "starling-2")
    b.ok("partition")
    for node in (a, b):
        node.ok("batch", "-", stdin="".join(f"set user:{i} {node.name * 9}\n" for i in range(6)))
    b.ok("heal")
    eventually(lambda: "user:" in a.ok("conflicts"), "the conflicts are known")
    c.kill()
    with Terminal(a, "top", "--every", "100ms", "--timeout", "10s", environment={"NO_COLOR": "1"}) as terminal:
        terminal.until(b"is unreachable")
        terminal.until(b"\x1b[3J")
        rows = terminal.until(b"\x1b[H").decode().split("\r\n")
        check(len(rows) <= 24 and max(map(len, rows)) <= 80, "the frame is too large:\n" + "\n".join(rows))
        a.kill()
        terminal.until(b"starling-0  no answer")
        a.start()
        terminal.until(b"starling-0  serves")
