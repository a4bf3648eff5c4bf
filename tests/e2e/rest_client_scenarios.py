"""Real clients at the port --rest: those of npm, Chromium through Caddy, and the examples of docs/guide/http.md."""

import concurrent.futures
import contextlib
import functools
import http.client
import http.server
import json
import os
import signal
import ssl
import subprocess
import threading
import urllib.request

import manual
from browser import ENTER, Browser, import_certificates, in_own_network
from certificates import Authority, tls_flags
from harness import (HANG_TIMEOUT, PATIENCE, ROOT, check, check_contains, check_equal, cut_off, eventually, free_address, freeze,
                     need_program)
from node_client_scenarios import installed
from rest import TOKEN, ask, redis, rest_cluster, url_of
from rest_scenarios import run_guide_command

EXAMPLES = ROOT / "examples"
# The first attempt of each request then goes to a node that has died, and only the retry knows of its death.
RARE_CHECKS = {"health_interval 1s": "health_interval {args.2}", "for=strong 0s": "for=strong 0s 1h", "/readyz 5s": "/readyz 20s 1s"}


@contextlib.contextmanager
def running(command, log, **options):
    with open(log, "w") as output, subprocess.Popen(command, stdout=output, stderr=output, **options) as process:
        try:
            yield process
        except Exception as error:
            error.add_note(log.read_text()[-3000:])
            raise
        finally:
            process.kill()


@contextlib.contextmanager
def serving(directory, address):
    """A web server for the files of a directory."""

    class Files(http.server.SimpleHTTPRequestHandler):
        extensions_map = {".mjs": "text/javascript"}

        def log_message(self, *_):
            pass

        def end_headers(self):
            self.send_header("Cache-Control", "no-store")
            super().end_headers()

    handler = functools.partial(Files, directory=directory)
    with http.server.ThreadingHTTPServer(("127.0.0.1", int(address.split(":")[1])), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def scenario_upstash_clients(lab):
    """@upstash/redis, @upstash/ratelimit and @vercel/kv, on ordinary and strong keys"""
    program = installed() / "upstash.mjs"
    a, b = rest_cluster(lab, "ab")
    a.ok("strong", "add", "--prefix", "strong", "--voters", "a", "--wait", "--timeout", f"{PATIENCE}s")
    (stranger,) = rest_cluster(lab, "z")
    env = {**os.environ, "FOREIGN_SYNC_TOKEN": ask(stranger, "/set/k/1").headers["upstash-sync-token"]}
    done = subprocess.run(["node", program, a.doors["rest"], b.doors["rest"]], env=env, capture_output=True, text=True, timeout=600)
    check_equal(done.returncode, 0, done.stdout + done.stderr)
    return f"{done.stdout.count('ok: ')} steps"


def start_nodes_behind_caddy(lab, authority, origin):
    """Two nodes with TLS. As on two machines, they differ in their IP addresses and have the same ports."""
    ports, nodes = {door: free_address().split(":")[1] for door in ("rest", "http")}, []
    for name, host in ("a", "127.0.0.1"), ("b", "127.0.0.2"):
        files = authority.sign(name, "127.0.0.1", "127.0.0.2")
        node = lab.prepare(name, *tls_flags(files), "--rest-users", "app", "--rest-origin", origin, "--rest-proxy", "127.0.0.1",
                           "--feed-retention", "1h", join=nodes[:1])
        node.doors.update({door: f"{host}:{port}" for door, port in ports.items()})
        node.certificate = authority.client
        nodes.append(node.start())
    nodes[0].ok("redis", "ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all")
    nodes[0].wait_converged()
    return nodes


def write_caddyfile(lab, authority, nodes, port, changes=None):
    """The shipped file, with the addresses and files of the test."""
    text = manual.with_names((ROOT / "deploy/caddy/Caddyfile").read_text(), {
        "\tadmin off\n": "\tadmin off\n\tdefault_bind 127.0.0.1\n\tskip_install_trust\n\tocsp_stapling off\n",
        "https://data.example": f"https://data.example:{port}",
        "10.0.0.1:8079 10.0.0.2:8079 10.0.0.3:8079": " ".join(node.doors["rest"] for node in nodes),
        "health_port 7080": f"health_port {nodes[0].doors['http'].split(':')[1]}",
        "/etc/caddy/site": authority.sign("site", "data.example", "127.0.0.1"),
        "/etc/caddy/starling": authority.sign("caddy", "--client"), **(changes or {})})
    check("default_bind" in text and "auto_https off" in text and "reverse_proxy 127." in text, "Caddy stays on the loopback")
    (lab.path / "Caddyfile").write_text(text)
    return lab.path / "Caddyfile"


CLIENT_PAGE = """<!doctype html><link rel="icon" href="data:,">
<script type="importmap">{"imports": {"uncrypto": "/node_modules/uncrypto/dist/crypto.web.mjs"}}</script>"""
START_CLIENT = """const [url, token] = arguments;
    return import('/node_modules/@upstash/redis/cloudflare.mjs').then(({Redis}) => {
      window.client = (options) => new Redis({url, token, keepAlive: false, ...options});
      window.events = [];
      const feed = new EventSource(`${url}/changes?prefix=cart:&_token=${token}`);
      feed.onmessage = (event) => events.push(...JSON.parse(event.data).map(([, key]) => key));
      for (const name of ['reset', 'synced']) feed.addEventListener(name, () => events.push(name));
    });"""


def scenario_http3_through_caddy(lab):
    """the shipped Caddyfile: Chromium speaks h3, and its writes and its feed go on when their node is killed"""
    installed()  # a network of its own reaches no registry
    return run_chromium_through_caddy(lab)


@in_own_network
def run_chromium_through_caddy(lab):
    need_program("caddy", "caddy")
    (lab.path / "site").mkdir()
    (lab.path / "site/index.html").write_text(CLIENT_PAGE)
    (lab.path / "site/node_modules").symlink_to(installed() / "node_modules")
    authority, pages, port = Authority(lab), free_address(), free_address().split(":")[1]
    a, b = start_nodes_behind_caddy(lab, authority, f"http://{pages}")
    site = f"https://data.example:{port}"
    caddy = ["caddy", "run", "--adapter", "caddyfile", "--config", write_caddyfile(lab, authority, (a, b), port, RARE_CHECKS)]
    curl = ["curl", "-si", "--noproxy", "*", "--http2", "--cacert", authority.client / "ca.crt", "-H", f"Authorization: Bearer {TOKEN}",
            "--resolve", f"data.example:{port}:127.0.0.1", f"{site}/ping"]
    flags = ["--enable-quic", f"--origin-to-force-quic-on=data.example:{port}", "--no-proxy-server",
             "--host-resolver-rules=MAP data.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
    home = import_certificates(lab.path / "home", authority.client, with_own=False)
    with (running(caddy, lab.path / "caddy.log", env={"PATH": os.environ["PATH"], "HOME": str(home)}), serving(lab.path / "site", pages),
          Browser(home=home, flags=flags, logs_network=True) as browser):
        answer = eventually(lambda: "PONG" in (out := subprocess.run(curl, capture_output=True, text=True).stdout) and out, "Caddy serves")
        check(answer.startswith("HTTP/2 200") and f'alt-svc: h3=":{port}"' in answer, f"HTTP/2, with an offer of HTTP/3: {answer}")
        browser.open(f"http://{pages}/")
        browser.run(START_CLIENT, site, TOKEN)

        def write(key, size=1, **options):
            return browser.run("return client(arguments[2]).set(arguments[0], 'x'.repeat(arguments[1])).catch(String)", key, size, options)

        def await_event(name):
            eventually(lambda: name in browser.run("return events"), f"the event {name}")

        await_event("synced")
        check_equal(write("large", 70_000), "OK", "a large value")
        check_contains(write("large", 70_000, keepAlive=True, retry=False), "Failed to fetch", "the same with the client's default")
        check_equal(write("cart:1"), "OK", "a write at the first node")
        await_event("cart:1")
        a.wait_converged()
        a.kill()
        check_equal(write("cart:3", retry=False), "OK", "a write that Caddy has to retry")
        b.ok("set", "cart:2", "while the feed is away")
        await_event("cart:2")
        await_event("cart:3")
        events = browser.run("return events")
        check_equal(sorted(name for name in events if name != "synced"), ["cart:1", "cart:2", "cart:3", "reset"], "each change once")
        responses = [(url, protocol) for url, protocol in browser.responses() if url.startswith(site)]
        check_equal({protocol for _, protocol in responses}, {"h3"}, f"the protocols of {responses}")
        check(sum("/changes" in url for url, _ in responses) >= 2, f"the feed has reconnected: {responses}")
    return f"{len(responses)} responses"


class Caddy:
    """A client of Caddy, with a new connection for each request."""

    def __init__(self, process, port, authority):
        self.process, self.port = process, port
        self.context = ssl.create_default_context(cafile=authority.client / "ca.crt")

    def open(self, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.context, timeout=PATIENCE)
        headers = {"Authorization": f"Bearer {TOKEN}", "Connection": "close"}
        connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
        return connection.getresponse()

    def ask(self, *request):
        """The result, or else the status."""
        with self.open(*request) as response:
            return json.load(response)["result"] if response.status == 200 else response.status

    def await_node(self, node):
        def is_used():
            with contextlib.suppress(ConnectionError):
                return f"tcp_port:{node.doors['resp'].split(':')[1]}\r" in str(self.ask("/info/server"))

        eventually(is_used, f"Caddy uses {node.name}")


@contextlib.contextmanager
def behind_caddy(lab, changes=None):
    need_program("caddy", "caddy")
    authority, port = Authority(lab), int(free_address().split(":")[1])
    a, b = start_nodes_behind_caddy(lab, authority, "https://shop.example")
    file = write_caddyfile(lab, authority, (a, b), port, {f"data.example:{port}": f"127.0.0.1:{port}", **(changes or {})})
    command = ["caddy", "run", "--adapter", "caddyfile", "--config", file]
    with running(command, lab.path / "caddy.log", env={"PATH": os.environ["PATH"], "HOME": str(lab.path)}) as process:
        caddy = Caddy(process, port, authority)
        caddy.await_node(a)
        yield caddy, a, b


def scenario_caddy_repeats_only_unsent_requests(lab):
    """Caddy does not repeat a GET whose connection breaks; after a node has died, each request reaches the next one with its own body"""
    with behind_caddy(lab, RARE_CHECKS) as (caddy, a, b), concurrent.futures.ThreadPoolExecutor(8) as pool:
        in_flight = pool.submit(caddy.ask, "/blmove/jobs/taken/LEFT/LEFT/5")
        eventually(lambda: "blocked_clients:1" in a.ok("redis", "INFO", "clients"), "the GET has reached the node")
        a.ok("redis", "CLIENT", "KILL", "USER", "app")
        check_equal(in_flight.result(), 502, "the GET")
        a.kill()
        words = [f"word {i}" for i in range(16)]
        check_equal(list(pool.map(lambda word: caddy.ask("/", ["ECHO", word]), words)), words, "requests that Caddy has to retry")


def scenario_caddy_prefers_a_node_with_a_leader(lab):
    """Caddy leaves a node that is cut off from the leader of strong keys, and serves ordinary keys when no node has a leader"""
    with behind_caddy(lab) as (caddy, a, b):
        a.ok("strong", "add", "--prefix", "strong", "--voters", "b", "--wait", "--timeout", f"{PATIENCE}s")
        with cut_off(a):
            caddy.await_node(b)
            check_equal(caddy.ask("/", ["INCR", "strong:n"]), 1, "a strong key")
            b.kill()
            caddy.await_node(a)
            check_equal(caddy.ask("/", ["INCR", "n"]), 1, "an ordinary key")


def scenario_caddy_and_a_node_that_hangs(lab):
    """Caddy gives up a request and a stream at a node that hangs"""
    changes = {"read_timeout 30s": "read_timeout 6s", "keepalive 10s": "keepalive off", "health_timeout 2s": "health_timeout 5s"}
    with behind_caddy(lab, changes) as (caddy, a, b), caddy.open("/changes") as stream:
        freeze(a.process)
        try:
            check_equal(caddy.ask("/", ["SET", "k", "old"]), 504, "a request that waits for the TLS handshake")
            with contextlib.suppress(http.client.IncompleteRead):
                stream.read()  # a timeout if the stream stays open
            caddy.await_node(b)
        finally:
            a.process.send_signal(signal.SIGCONT)
        check_contains((lab.path / "caddy.log").read_text(), "TLS handshake timeout", "the cause")


def scenario_caddy_stops(lab):
    """Caddy stops although a stream is open"""
    with behind_caddy(lab) as (caddy, _, _), caddy.open("/subscribe/c"):
        caddy.process.terminate()
        caddy.process.wait(PATIENCE)


def scenario_edge_function(lab):
    """examples/edge_function in workerd: its state outlives the worker, and is there at another node"""
    need_program("wat2wasm", "wabt")
    directory = installed(EXAMPLES / "edge_function")
    subprocess.run(["npm", "run", "build"], cwd=directory, check=True, capture_output=True, timeout=HANG_TIMEOUT)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def picture_after(requests, node):
        address = free_address()
        command = [directory / "node_modules/workerd/bin/workerd", "serve", "workerd.capnp", f"--socket-addr=http={address}",
                   f"--external-addr=starling={node.doors['rest']}"]

        def fetch():
            with opener.open(f"http://{address}/", timeout=HANG_TIMEOUT) as response:
                return response.read().decode()

        def listens():
            return subprocess.run(["curl", "-s", "--noproxy", "*", f"http://{address}/other"], capture_output=True).returncode == 0

        with running(command, lab.path / "workerd.log", cwd=directory, env={**os.environ, "STARLING_TOKEN": TOKEN}):
            eventually(listens, "workerd listens")
            return [fetch() for _ in range(requests)][-1].splitlines()

    a, b = rest_cluster(lab, "ab")
    check_equal([row.strip(".") for row in picture_after(3, a)], ["#", "###", "##..#"], "the first rows")
    a.wait_converged()
    rows = picture_after(15, b)
    check_equal((len(rows), [row.strip(".") for row in rows[:3]]), (16, ["##..#", "##.####", "##..#...#"]), "the latest rows")


@in_own_network
def scenario_live_list(lab):
    """examples/live_list in two browsers at two nodes: live, offline with a reload, and caught up afterwards"""
    pages = free_address()
    a, b = rest_cluster(lab, "ab", "--rest-origin", f"http://{pages}", "--feed-retention", "1h", users="ann,bob")
    run_guide_command(a, "redis-cli -p 6380 ACL SETUSER ann")
    redis(a, "ACL", "SETUSER", "bob", "on", ">secret", "%R~list:*", "~list:bob:*", "+crdt.changes", "+set", "+del")
    a.wait_converged()

    def await_list(browser, status, items):
        def shown():
            return browser.run("return [...document.querySelectorAll('#status, li span')].map((element) => element.textContent)")

        with contextlib.suppress(AssertionError):
            eventually(lambda: shown() == [status, *items], "the list", step=0.1)
        check_equal(shown(), [status, *items], f"the page, whose console has {browser.complaints()}")

    markup = "<img src=x> & tea"
    with Browser(560, 520) as ann, Browser(560, 520) as bob:
        with serving(EXAMPLES / "live_list", pages):
            for browser, node, user in (ann, a, "ann"), (bob, b, "bob"):
                browser.open(f"http://{pages}/#url={url_of(node)}&token={user}:secret")
                await_list(browser, f"{user}: live", [])
            ann.press("Milk" + ENTER)
            await_list(bob, "bob: live", ["Milk"])
            bob.press(markup + ENTER)
            await_list(ann, "ann: live", ["Milk", markup])
            await_list(bob, "bob: live", ["Milk", markup])
            ann.keep("list_live")
            bob.run("return navigator.serviceWorker.ready.then(() => true)")
        b.kill()
        bob.press("Bread" + ENTER)
        bob.click("li button")
        await_list(bob, "bob: offline, 2 to send", ["Milk", "Bread"])
        ann.press("Apples" + ENTER)
        bob.reload()
        await_list(bob, "bob: offline, 2 to send", ["Milk", "Bread"])
        bob.keep("list_offline")
        b.start()
        await_list(bob, "bob: live", ["Milk", "Bread", "Apples"])
        await_list(ann, "ann: live", ["Milk", "Bread", "Apples"])
        with bob.as_phone():
            check(bob.fits_window(), "the page fits a phone")
            bob.keep("list_caught_up")
