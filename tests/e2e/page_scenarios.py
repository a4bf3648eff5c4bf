"""The web page in a browser, and `kvctl top`. With STARLING_PICTURES=DIR its screenshots stay there."""

import contextlib
import json
import shutil
import signal

from browser import ENTER, TAB, Browser, in_own_network
from harness import check, check_contains, check_equal, eventually, freeze
from resp_client import Connection
from shards import ShardedCluster, ask
from terminal import Terminal

MARKUP = "<img src=x onerror=alert(1)>"


def focus_on(browser, selector):
    """Reaches an element with the Tab key alone."""
    for _ in range(30):
        if browser.run("return document.activeElement === document.querySelector(arguments[0])", selector):
            return
        browser.press(TAB)
    check(False, f"the Tab key does not reach {selector}")


def links_in(browser):
    return sorted(browser.run("return [...document.querySelectorAll('#map line')].map((one) => one.textContent)"))


def charts_in(browser):
    return browser.run("""return Object.fromEntries([...document.querySelectorAll('canvas')].map((one) => {
        const { data, scales: { x, y } } = Chart.getChart(one);
        return [one.ariaLabel, { values: data.datasets[0].data.map((point) => point.y), minutes: (x.max - x.min) / 60e3,
                                 ticks: Math.min(x.ticks.length, y.ticks.length) }]; }))""")


def check_on_phone(browser, name):
    with browser.as_phone():
        eventually(browser.fits_window, "the page fits a phone")
        browser.keep(f"{name}_phone")


def search(browser, text, db=0, button="find"):
    browser.run("""const form = document.forms.search; form.elements.key.value = arguments[0]; form.elements.db.value = arguments[1];
        form.requestSubmit(form.elements[arguments[2]])""", text, db, button)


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


@in_own_network
def scenario_page(lab):
    """the page of one node tells a broken link between two others, a partition, its conflict and its end, by keyboard alone"""
    a, b, c = lab.cluster("a", "b", "c")
    a.ok("set", "greeting", "hello")
    a.wait_converged()
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        browser.shows("#state", "All members are connected and have the same writes")
        check_equal(links_in(browser), ["a – b: connected", "a – c: connected", "b – c: connected"], "the links")
        focus_on(browser, "#compare")
        browser.press(ENTER)
        browser.shows("#compared", "have the same data")
        digests = "return [...document.querySelectorAll('.digest')].map((one) => one.title)"
        eventually(lambda: len(browser.run(digests)) == 3, "each member has a digest")
        check_equal(len(set(browser.run(digests))), 1, "different digests")
        browser.keep("healthy")

        c.ok("partition", "b")
        browser.shows("#state", "b and c are not connected to each other")
        check_equal(links_in(browser), ["a – b: connected", "a – c: connected", "b – c: down"], "the links")
        check_equal([row[2] for row in browser.rows("#members")], ["", "c", "b"], "the missing links of a, b and c")
        check_equal(browser.run(digests), [], "digests from before the fault")
        browser.keep("apart")

        a.ok("partition", "b")
        browser.shows("#state", "does not reach b")
        a.ok("set", "greeting", MARKUP)
        b.ok("set", "greeting", "from b")
        browser.shows("#state", "It has not confirmed")
        browser.shows("#faults", "not over")
        a.ok("heal", "b")
        c.ok("heal", "b")
        browser.shows("#state", "have the same writes")
        browser.shows("#conflicts", "greeting")
        [[key, won, lost, _]] = [[cell.splitlines()[0] for cell in row] for row in browser.rows("#conflicts")]
        check_equal((key, won, lost), ("greeting", "from b", MARKUP), "the conflict")
        check_contains(browser.text("#faults"), "cut on purpose", "the faults")

        focus_on(browser, "#conflicts button")
        browser.press(ENTER)
        browser.shows("#why", MARKUP)
        check_equal(browser.run("return document.images.length"), 0, "elements that a value has made")
        browser.keep("conflict")
        check_on_phone(browser, "conflict")
        check_equal(browser.complaints(), [], "complaints of the browser")


@in_own_network
def scenario_page_shows_zones(lab):
    """the map and the table name the zones, and the table the bytes of compressed links"""
    a = lab.node("a", "--zone", "eu", "--compress-zones")
    lab.node("b", "--zone", "ap", "--compress-zones", join=[a])
    lab.node("c", "--zone", "eu", join=[a])
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        browser.shows("#state", "All members are connected")
        roles = browser.run("return [...document.querySelectorAll('#map .role')].map((one) => one.textContent)")
        check_equal(roles, ["eu, this node", "eu", "ap"], "the labels of the map")
        browser.shows("#members", " sent as ")


def scenario_page_claims_only_what_it_knows(lab):
    """the page promises nothing about a killed node, calls unknown links and lags so, and tells a node that hangs"""
    a, b, c = lab.cluster("a", "b", "c")
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        browser.shows("#state", "All members are connected")
        answer_with(browser, "/health", "for (const peer of json.peers) peer.links = null")  # as of members with version 0.2.0
        browser.shows("#state", "This node reaches all members")
        check_contains(links_in(browser), "b – c: unknown", "the links")
        answer_with(browser, "/health", "json.peers[0].lag_seconds = 42; json.problems.push({code: 'clock_skew', text: 'a wrong clock'})")
        browser.shows("#state", "is 42 s behind")
        browser.shows("#state", "a wrong clock")
        answer_with(browser, "/health", "")

        c.kill()
        browser.shows("#state", "c is down or partitioned. It may have writes that no other member has")
        eventually(lambda: [row[3] for row in browser.rows("#members")] == ["0 s", "0 s", "unknown"], "only the lag of c is unknown")
        browser.keep("killed")
        check_on_phone(browser, "killed")
        b.kill()
        browser.shows("#state", "does not reach b and c")
        check_equal(links_in(browser), ["a – b: down", "a – c: down", "b – c: unknown"], "the links")
        check_equal([row[3] for row in browser.rows("#members")], ["unknown"] * 3, "the lags")

        freeze(a.process)
        try:
            browser.shows("#state", "The figures below are those of")
            browser.keep("silent")
        finally:
            a.process.send_signal(signal.SIGCONT)
        browser.shows("#state", "does not reach b and c")


@in_own_network
def scenario_page_compares(lab):
    """the page tells writes on their way from different data, and tells members with long names or the same name apart"""
    a, b = lab.cluster("starling-0", "starling-1")
    b.kill()
    shutil.rmtree(b.data)
    b.start()
    a.wait_converged(absent=[b.name])
    with Browser() as browser:
        def compare(part):
            browser.click("#compare")
            browser.shows("#compared", part)

        browser.open(f"http://{a.doors['http']}/")
        browser.shows("#members", "starling-1 (replaced)")
        labels = browser.run("return [...document.querySelectorAll('#map .name')].map((one) => one.textContent)")
        check_equal(labels, ["…arling-0", "…arling-1", "…arling-1"], "names in the picture")
        compare("have the same data")
        expected = {"starling-0": True, "starling-1": True, "starling-1 (replaced)": False}
        eventually(lambda: {row[0].splitlines()[0]: bool(row[-1]) for row in browser.rows("#members")} == expected, "members with a digest")
        differ = "json.converged = false; for (const one of json.members) if (one.digest) Object.assign(one, {converged: false, %s})"
        answer_with(browser, "/digests", differ % "version_equal: true")
        compare("The data differs at starling-1")
        answer_with(browser, "/digests", differ % "version_equal: false")
        compare("starling-1 could not be compared")


@in_own_network
def scenario_page_with_data(lab):
    """the page finds and explains keys of any bytes, lists slow commands, and draws the time before it was opened"""
    a = lab.node("a")
    long_key = "L" * 500
    with contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        client.ask(b"MSET", *(b"user:%d" % (i // 2) for i in range(700)), MARKUP.encode(), b"1", b"\xff\x00 +%", b"binary value")
        client.ask(b"SET", b"brief", b"1", b"EX", b"7200")
        client.ask(b"MGET", b"brief", b"user:1", b"user:2", b"missing")
        client.ask(b"CONFIG", b"SET", b"slowlog-log-slower-than", b"0")
        client.ask(b"ECHO", MARKUP.encode())
        client.ask(b"AUTH", b"default", b"secret")
    a.ok("--db", "7", "hset", long_key, "f", "v")
    eventually(lambda: 354 in json.loads(a.http("/history")[1])["keys"], "the history has the keys")
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        browser.shows("#figures", "354")
        browser.shows("#charts", "354")
        browser.run("const range = document.getElementById('range'); range.value = 60; range.dispatchEvent(new Event('change'))")
        eventually(lambda: all(chart["minutes"] == 60 for chart in charts_in(browser).values()), "the charts show an hour")
        charts = charts_in(browser)
        check_contains(charts["Hit rate"]["values"], 0.75, "the hit rate")
        check(any(charts["Command latency"]["values"]), "the chart of latencies has a value")
        check(all(chart["ticks"] > 1 for chart in charts.values()), f"each chart has two axes: {charts}")

        browser.shows("#slowlog", f'ECHO "{MARKUP}"')
        check("secret" not in browser.text("#slowlog"), "a password is in the slow log")

        search(browser, "user:*")
        browser.shows("#found", "so far")
        while "so far" in (found := eventually(lambda: "key" in (text := browser.text("#found")) and text, "the search pauses")):
            browser.click("#more")
        check_equal((found, len(browser.rows("#keys"))), ("350 keys.", 350), "the whole search")
        for words in ("json-set", "doc", '{"name":"Ada"}'), ("rwset-add", "admins", "ada"), ("dwflag", "beta", "on"):
            a.ok(*words)
        for text, row, value in (("rie", ["brief", "string", "2 h"], '"1"'), ("<img", [MARKUP, "string", "none"], MARKUP),
                                 ("doc", ["doc", "json", "none"], "Ada"), ("admins", ["admins", "rwset", "none"], "ada"),
                                 ("beta", ["beta", "dwflag", "none"], "beta"),
                                 (" +%", [r"\xff\x00 +%", "string", "none"], "binary value")):
            search(browser, text)
            eventually(lambda: browser.rows("#keys") == [row], f"the search for {text!r} finds {row}")
            browser.click("#keys button")
            browser.shows("#why", value)
        check_equal(browser.run("return document.images.length"), 0, "elements that a key has made")
        browser.keep("data")
        search(browser, "", db=7)
        browser.shows("#keys", long_key)
        search(browser, long_key, db=7, button="explain")
        browser.shows("#why", 'Field "f"')
        check(browser.fits_window(), "the page fits the window")
        check_on_phone(browser, "data")
        check_equal(browser.complaints(), [], "complaints of the browser")


@in_own_network
def scenario_page_with_values(lab):
    """the page shows a value of each type in its form, the beginning of a large one, and the resources of each member"""
    a, b = lab.cluster("a", "b")
    with contextlib.closing(Connection(b.doors["resp"], 2)) as client:
        for command in ("HSET hash z 1 a " + MARKUP.replace(" ", "/"), "ZADD zset 2 low 10 high -inf lowest", "SADD set y x",
                        "XADD stream 1-1 f one", "XADD stream 2-1 f two g three", "PFADD hll x y z", "SETBIT bits 1 1",
                        'JSON.SET json $ {"id":12345678901234567}', "CRDT.RWADD rwset ada", "CRDT.DWENABLE dwflag",
                        "RPUSH list " + " ".join(map(str, range(250, 0, -1)))):
            client.ask(*command.encode().split())
        client.ask(b"MSET", b"text", b"two\nlines", b"bytes", b"\xff\x00", b"long", b"x" * 100_000)
        client.ask(b"RPUSH", b"huge", b"x" * (2 << 20))
    b.ok("flag", "flag", "on")
    b.ok("mv", "mvreg", "one")
    b.wait_converged()
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        browser.shows("#subtitle", "cluster")
        for key, rows in {"hash": [["a", MARKUP.replace(" ", "/")], ["z", "1"]], "set": [["x"], ["y"]], "rwset": [["ada"]],
                          "zset": [["0", "lowest", "-inf"], ["1", "low", "2"], ["2", "high", "10"]], "mvreg": [["one"]],
                          "stream": [["2-1", "f: two\ng: three"], ["1-1", "f: one"]],
                          "list": [[str(i), str(250 - i)] for i in range(100)]}.items():
            search(browser, key, button="explain")
            browser.shows("#value", f"{key} ({key})")
            check_equal(browser.rows("#value"), rows, f"the rows of a {key}")
            browser.keep(f"value_{key}")
        check_contains(browser.text("#value"), "the first 100 of 250 elements", "a long list")
        for key, part in {"text": "two\nlines", "bytes": r"\xff\x00", "long": "the beginning of 100,000 bytes", "bits": "@",
                          "hll": "about 3 distinct", "json": '{\n  "id": 12345678901234567\n}', "flag": "(flag)\n\non",
                          "dwflag": "(dwflag)\n\non", "missing": "does not exist", "huge": "too large for the page"}.items():
            search(browser, key, button="explain")
            browser.shows("#value", part)
        check_equal(browser.run("return document.images.length"), 0, "elements that a value has made")
        for name, cpu, memory, disk in browser.rows("#resources"):
            check(cpu.endswith(" %") and memory.endswith(" MiB") and " of " in disk, f"the resources of {name}: {cpu}, {memory}, {disk}")
        b.kill()
        eventually(lambda: browser.rows("#resources")[1] == ["b"] + ["unknown"] * 3, "a dead member has no figures")


@in_own_network
def scenario_page_with_shards_and_strong_keys(lab):
    """the page shows the leaders and keys of all shards, and a broken link and a dead member of another shard"""
    cluster = ShardedCluster(lab, shards=2, members=2)
    (a, b), (near, far) = (shard.nodes for shard in cluster.shards)
    for node in a, near:
        node.ok("strong", "add", "--prefix", "lock:", "--voters", node.name, "--wait")
    ask(a, "SET", cluster.shards[0].key(), "1")
    with Browser() as browser:
        browser.open(f"http://{b.doors['http']}/")
        browser.shows("#state", "All members of the other shards serve clients")
        expected = [["s1", "0-8191", "s1a leads s1b serves", "all connected", "0 s", "1"],
                    ["s2", "8192-16383", "s2a leads s2b serves", "all connected", "0 s", "0"]]
        eventually(lambda: [[cell.splitlines()[0] for cell in row] for row in browser.rows("#shards")] == expected, "the table of shards")
        eventually(lambda: ["leader" in row[1] for row in browser.rows("#members")] == [False, True], "the leader is marked")
        search(browser, "")
        browser.shows("#found", "1 key in shard s1.")
        search(browser, cluster.shards[1].key(), button="explain")
        browser.shows("#why", "slot")
        browser.keep("shards")
        far.ok("partition", near.name)
        browser.shows("#state", "s2a and s2b of shard s2 are not connected to each other")
        far.kill()
        browser.shows("#state", "s2b of shard s2 serves no clients, or this node does not reach it")
        a.kill()
        browser.shows("#figures", "none heard")
        browser.keep("shards_killed")
        check_on_phone(browser, "shards_killed")


def scenario_top(lab):
    """kvctl top shows the links of every member, and a dead one"""
    a, b = lab.cluster("a", "b")
    a.ok("set", "k", "1")
    a.wait_converged()
    eventually(lambda: "all have the same writes" in a.ok("top"), "kvctl top shows that all are equal")
    nodes = json.loads(a.ok("top", "-o", "json"))["nodes"]
    check_equal([node["name"] for node in nodes], ["a", "b"], "members of kvctl top")
    b.kill()
    eventually(lambda: "no answer from b" in a.ok("top"), "the dead member is noticed")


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
