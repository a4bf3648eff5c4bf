"""The web page with users and TLS."""

import base64
import json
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
    for user, keys in ("app", ["app:1"]), ("admin", ["app:1", "log:1", "secret:1"]):
        found, cursor = [], None
        while cursor != "0":
            page = get_as(a, user, f"/keys?cursor={cursor or 0}")[1]
            found, cursor = found + [one["key"] for one in page["keys"]], page["cursor"]
        check_equal(sorted(found), keys, f"the keys of {user}")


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
