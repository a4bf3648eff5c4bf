"""The web page with users and TLS."""

import base64
import functools
import http.server
import json
import threading
import urllib.error
import urllib.request

from browser import Browser, import_certificates, in_own_network
from certificates import Authority
from harness import PATIENCE, check_equal, eventually


def get_as(node, user, path):
    """(status, JSON or None). The password of each user is its name."""
    login = base64.b64encode(f"{user}:{user}".encode()).decode()
    request = urllib.request.Request(f"http://{node.doors['http']}{path}", headers={"Authorization": f"Basic {login}"})
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
            return answer.status, json.loads(answer.read())
    except urllib.error.HTTPError as refusal:
        return refusal.code, None


def add_users(node, **rules):
    for name, rule in rules.items():
        node.ok("redis", "ACL", "SETUSER", name, "on", f">{name}", *rule.split())
    node.ok("redis", "ACL", "SETUSER", "default", "resetpass", ">top")
    eventually(lambda: node.http("/health")[0] == 401, "the pages want a login")


def scenario_permissions(lab):
    """each page needs the permission of its command, and shows only the keys that the user may read"""
    a = lab.node("a")
    a.ok("redis", "MSET", "app:1", "mine", "log:1", "written only", "secret:1", "theirs")
    add_users(a, watcher="+crdt.status", app="~app:* %W~log:* +scan +crdt.why", tuner="+slowlog|get", admin="~* +@all")
    paths = ["/history", "/keys", "/why?key=app:1", "/why?key=secret:1", "/conflicts", "/slowlog", "/user"]
    for user, statuses in {"watcher": [200, 401, 401, 401, 401, 401, 200], "app": [401, 200, 200, 403, 401, 401, 200],
                           "tuner": [401, 401, 401, 401, 401, 200, 200], "admin": [200] * 7, "nobody": [401] * 7}.items():
        check_equal([get_as(a, user, path)[0] for path in paths], statuses, f"the answers to {user}")
    check_equal([a.http(path)[0] for path in paths], [401] * 7, "the answers without a login")
    for user, key, status in ("admin", "secret:1", 200), ("app", "secret:1", 403), ("app", "app:1", 403), ("nobody", "app:1", 401):
        check_equal(get_as(a, user, f"/value?key={key}")[0], status, f"the value of {key} for {user}")
    a.ok("redis", "ACL", "SETUSER", "app", "+@read", env={"KVCTL_USER": "admin", "KVCTL_PASSWORD": "admin"})
    check_equal(get_as(a, "app", "/value?key=app:1"), (200, {"key": "app:1", "type": "string", "value": "mine", "size": 4}), "a value")
    check_equal([get_as(a, "app", f"/value?key={key}")[0] for key in ("log:1", "missing")], [403, 403], "the values of other keys")
    for user, keys in ("app", ["app:1"]), ("admin", ["app:1", "log:1", "secret:1"]):
        found, cursor = [], None
        while cursor != "0":
            page = get_as(a, user, f"/keys?cursor={cursor or 0}")[1]
            found, cursor = found + [one["key"] for one in page["keys"]], page["cursor"]
        check_equal(sorted(found), keys, f"the keys of {user}")


def status_with(node, path, headers):
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://{node.doors['http']}{path}", headers=headers), timeout=PATIENCE):
            return 200
    except urllib.error.HTTPError as refusal:
        return refusal.code


def scenario_origin_of_requests(lab):
    """pages that make the node work answer programs and the node's own page, but no other page in a browser"""
    a = lab.node("a")
    browser = {"User-Agent": "Mozilla/5.0"}  # without TLS, a browser may send nothing else that tells of the origin
    for headers, status in (({}, 200), ({**browser, "X-Requested-With": "fetch"}, 200), ({**browser, "Sec-Fetch-Site": "none"}, 200),
                            (browser, 403), ({"Sec-Fetch-Site": "same-site"}, 403), ({"Origin": "http://other.example"}, 403),
                            ({"Host": "other.example", "Sec-Fetch-Site": "same-origin"}, 403)):
        paths = ["/digests", "/keys", "/why?key=k", "/value?key=k", "/conflicts", "/slowlog"]
        check_equal([status_with(a, path, headers) for path in paths], [status] * len(paths), f"the answers to {headers}")
        check_equal(status_with(a, "/metrics", headers), 200, f"/metrics with {headers}")


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@in_own_network
def scenario_foreign_page(lab):
    """an image or a fetch of another origin is refused, and starts no digest"""
    a = lab.node("a")
    a.ok("set", "k", "v")
    url = f"http://{a.doors['http']}/digests"
    (lab.path / "index.html").write_text(f"<img src='{url}?1'><script>fetch('{url}?2', {{mode: 'no-cors'}})</script>")
    before = a.metrics()["starling_checkpoints_total"]
    files = functools.partial(QuietFiles, directory=lab.path)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), files) as site, Browser() as browser:
        threading.Thread(target=site.serve_forever, daemon=True).start()
        browser.open(f"http://127.0.0.1:{site.server_port}/")
        eventually(lambda: a.rejected("http") >= 2, "both requests are refused")
        site.shutdown()
    check_equal(a.metrics()["starling_checkpoints_total"], before, "checkpoints, of which a digest needs one")


@in_own_network
def scenario_page_with_tls_and_users(lab):
    """the page tells a browser how to get a certificate; with it and a login, it shows what that user may see"""
    authority = Authority(lab)
    a = authority.node(lab, "a")
    authority.node(lab, "b", join=[a])
    a.ok("set", "greeting", "hello")
    add_users(a, **{"w@tcher": "+crdt.status", "admin": "~* +@all"})
    files = authority.sign("alice", "--browser")
    with Browser(home=import_certificates(lab.path / "stranger", files, with_own=False)) as browser:
        browser.open(f"https://{a.doors['http']}/")
        browser.shows("#state", "kvctl cert sign --browser")
        browser.keep("no_certificate")
    with Browser(home=import_certificates(lab.path / "alice", files)) as browser:
        browser.open(f"https://w%40tcher:w%40tcher@{a.doors['http']}/")
        browser.shows("#members", "serves")
        browser.shows("#faults", "since its start")
        browser.shows("#denied", "The slow log needs +slowlog|get")
        visible = "return [...document.querySelectorAll('#browser, #conflicts, #slowlog, #denied')].map((one) => one.checkVisibility())"
        check_equal(browser.run(visible), [False, False, False, True], "the visible parts")
        browser.keep("watcher")
        check_equal(browser.complaints(), [], "complaints of the browser")

        browser.open(f"https://admin:admin@{a.doors['http']}/")
        browser.shows("#subtitle", "user admin")
        browser.click("#search [name=find]")
        browser.shows("#keys", "greeting")
        check_equal(browser.run(visible), [True, True, True, False], "the visible parts")
