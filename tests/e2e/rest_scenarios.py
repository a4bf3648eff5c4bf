"""The port --rest, byte by byte: requests, logins on shared connections, sync tokens, events, and bad clients."""

import contextlib
import json
import signal
import socket
import subprocess

import manual
from certificates import Authority
from harness import PATIENCE, ROOT, check, check_contains, check_equal, cut_off, eventually, free_address, need_program, tls_context
from rest import Http, add_user, ask, check_refusal, redis, request_bytes, rest_cluster

GUIDE = (ROOT / "docs/guide/http.md").read_text()
MIB = 1 << 20


def rejected(node, reason):
    return node.metrics()[f'starling_rejected_total{{door="rest",reason="{reason}"}}']


def run_guide_command(node, start):
    """Runs the line of the guide that begins so, and returns its output."""
    (line,) = [line for line in GUIDE.splitlines() if line.removeprefix("$ ").startswith(start)]
    names = {"-p 6380": f"-p {node.doors['resp'].split(':')[1]}", "127.0.0.1:8079": node.doors["rest"], "curl ": "curl --noproxy '*' "}
    command = manual.with_names(line.removeprefix("$ "), names)
    return subprocess.run(command, shell=True, capture_output=True, text=True, check=True, timeout=PATIENCE).stdout


def scenario_requests(lab):
    """the guide's curl commands; pipelines, transactions, scripts, binary values, and several requests in one packet"""
    need_program("curl", "curl")
    (a,) = rest_cluster(lab, "a")
    redis(a, "ACL", "DELUSER", "app")
    run_guide_command(a, "redis-cli -p 6380 ACL SETUSER app")
    for command, lines in manual.transcript(GUIDE):
        check_equal(run_guide_command(a, command), lines[0], command)
    with Http(a) as http:
        results = http.ask("/pipeline", [["INCR", "n"], ["LPOP", "n"], ["NOPE"], ["MGET", "n", "none"]]).json
        check_equal([one.get("result", "error") for one in results], [1, "error", "error", ["1", None]], "a pipeline")
        check_equal(http.ask("/multi-exec", [["INCR", "n"], ["GET", "n"]]).json, [{"result": 2}, {"result": "2"}], "a transaction")
        check_refusal(http.ask("/multi-exec", [["INCR", "n"], ["GET"]]), 400, "EXECABORT", "a discarded transaction")
        check_equal(http.result("EVAL", "#!lua flags=allow-key-locking\nreturn redis.call('GET', KEYS[1])", 1, "n"), "2", "a script")
        check_equal(http.ask("/set/a%2Fb?EX=100", b"\xff\0").json, {"result": "OK"}, "a value in the body")
        check_equal((redis(a, "GET", "a/b"), redis(a, "TTL", "a/b") > 0), (b"\xff\0", True), "its bytes and its TTL")
        check_refusal(http.ask("/set/empty?NX", b""), 400, "ERR the command lacks", "an option in the place of the value")
        check_equal((http.ask("/set/empty/?NX", b"").json, redis(a, "GET", "empty")), ({"result": "OK"}, b""), "an empty value")
        check_equal(http.result("GET", "a/b", Upstash_Encoding="base64"), "/wA=", "base64")
        http.socket.sendall(request_bytes("/incr/m") * 3000)
        check_equal([http.read().json["result"] for _ in range(3000)], list(range(1, 3001)), "responses in the order of their requests")
        http.socket.sendall(request_bytes("/", b'["PING"]', Expect="100-continue")[:-8])
        check_equal(http.read().status, 100, "before the body")
        http.socket.sendall(b'["PING"]')
        check_equal(http.read().json, {"result": "PONG"}, "after the body")
    with Http(a) as http:
        http.socket.sendall(request_bytes("/incr/half") * 2)
        http.socket.shutdown(socket.SHUT_WR)
        check_equal([http.read().json["result"], http.read().json["result"], http.input.read()], [1, 2, b""], "after a half-close")
    with Http(a) as http:
        http.send("/blpop/jobs/0")
        eventually(lambda: b"blocked_clients:1" in redis(a, "INFO", "clients"), "the pop waits")
    eventually(lambda: b"connected_clients:1\r" in redis(a, "INFO", "clients"), "the connection of a pop that was given up is closed")
    check_equal((redis(a, "RPUSH", "jobs", "one"), redis(a, "LLEN", "jobs")), (1, 1), "the job stays")


def scenario_users_on_one_connection(lab):
    """a request on a shared connection has only its own user, and cannot change the connection"""
    (a,) = rest_cluster(lab, "a", users="app,reader,open,default")
    add_user(a, "reader", ">pub:lic ~* +get +acl|whoami")
    add_user(a, "open", "nopass ~* +@all")
    add_user(a, "unlisted", ">secret ~* +@all")
    with Http(a) as http:
        for token, start in (None, "NOAUTH"), *((token, "WRONGPASS") for token in
                                                ("app:wrong", "app", "secret", "open:", "open:x", "default:x", "unlisted:secret")):
            check_equal(http.result("ACL", "WHOAMI"), "app", "the user before")
            check_refusal(http.ask("/set/k/stolen", token=token), 401, start, f"the token {token}")
        check_refusal(http.ask("/set/k/stolen?_token=app:secret", token=None), 401, "NOAUTH", "a token in the URL")
        check_equal(rejected(a, "login"), 9, "refused logins")
        reader = http.ask("/acl/whoami", token="reader:pub:lic")
        check_equal(reader.json, {"result": "reader"}, "another user")
        check_equal(http.result("GET", "k", token="reader:pub:lic", Upstash_Sync_Token=reader.headers["upstash-sync-token"]), None,
                    "sync tokens need no permission")
        check_refusal(http.ask("/set/k/stolen", token="reader:pub:lic"), 400, "NOPERM", "a write of the reader")
        add_user(a, "reader", "+set")
        check_refusal(http.ask("/multi-exec", [["SET", "k", "alone"]], token="reader:pub:lic"), 400, "NOPERM", "without +multi")
        for command in ("AUTH reader pub:lic", "HELLO 3", "RESET", "QUIT", "SELECT 1", "MULTI", "EXEC", "WATCH k", "CLIENT REPLY OFF",
                        "MONITOR", "SUBSCRIBE c", "SSUBSCRIBE c", "UNSUBSCRIBE", "READONLY", "SHUTDOWN", "post 1"):
            check_refusal(http.ask("/multi-exec", [["SET", "k", "before"], command.split()]), 400, "ERR", command)
            check_refusal(http.ask("/pipeline", [["SET", "k", "before"], command.split()]), 400, "ERR", command)
        check_equal(http.result("GET", "k"), None, "none of these has written")
        add_user(a, "app", ">newer <secret")
        check_refusal(http.ask("/ping"), 401, "WRONGPASS", "a password that was removed")
        check_equal(http.result("PING", token="app:newer"), "PONG", "the new password")


def scenario_xread_on_one_connection(lab):
    """the result of XREAD does not depend on earlier requests of the connection"""
    a, b = rest_cluster(lab, "ab")
    with Http(a) as http:
        def read_after(last):
            return [entry[0] for _, entries in http.result("XREAD", "STREAMS", "s", last) or [] for entry in entries]

        with cut_off(b):
            redis(b, "XADD", "s", "5-0", "f", "late")
            redis(a, "XADD", "s", "6-0", "f", "early")
            check_equal(read_after("0"), ["6-0"], "before the late entry")
        a.wait_converged()
        check_equal([read_after("6-0"), read_after("5-0")], [[], ["6-0"]], "two callers")


def scenario_streams_of_a_changed_user(lab):
    """a stream ends when its user is disabled or loses its password, but not when it gets another one"""
    (a,) = rest_cluster(lab, "a", users="app,reader")
    for rule in "off", "<old":
        add_user(a, "reader", "resetpass >old &* +subscribe")
        with Http(a) as stream:
            stream.ask("/subscribe/c", token="reader:old")
            stream.event()
            add_user(a, "reader", ">new")
            redis(a, "PUBLISH", "c", "public")
            check_equal(stream.event(), {"data": "message,c,public"}, "with a second password")
            add_user(a, "reader", rule)
            redis(a, "PUBLISH", "c", "secret")
            check_equal(stream.event().get("event"), "error", f"the event after the rule {rule}")
            check_equal(stream.event(), None, "the end of the stream")


def scenario_many_first_logins(lab):
    """requests on 300 new connections are all served by a node that has not hashed their password yet"""
    (a,) = rest_cluster(lab, "a")
    a.restart()
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Http(a)) for _ in range(300)]
        for http in connections:
            http.send("/ping")
        check_equal({http.read().status for http in connections}, {200}, "the statuses")


def scenario_addresses_behind_a_proxy(lab):
    """X-Forwarded-For counts only from --rest-proxy, and wrong passwords then slow only their own address"""
    (a,) = rest_cluster(lab, "a")
    with Http(a) as http, contextlib.ExitStack() as stack:
        check_contains(http.result("ACL", "WHOAMI", X_Forwarded_For="192.0.2.1"), "app", "a login")
        check(b"192.0.2.1" not in redis(a, "CLIENT", "LIST"), "the header of an untrusted peer is ignored")
        redis(a, "CONFIG", "SET", "rest-proxy", "127.0.0.1")
        guesses = [stack.enter_context(Http(a)) for _ in range(60)]
        for i, guess in enumerate(guesses):  # from the sixth on they wait, for minutes in all
            guess.send("/ping", token=f"app:guess{i}", X_Forwarded_For=f"192.0.2.{i}, 198.51.100.1")
        eventually(lambda: rejected(a, "login") >= 5, "the first guesses are refused")
        check_equal(http.result("PING", X_Forwarded_For="2001:db8::1"), "PONG", "the login of another address")
        check(rejected(a, "login") < 30, "it has not waited for the guesses")
        check_contains(redis(a, "CLIENT", "LIST"), b"addr=[2001:db8::1]:0", "the address of the client")
        check_contains(a.log(), "remote=198.51.100.1:0", "the log names the last entry, which the proxy has written")


def scenario_sync_tokens(lab):
    """a request waits for the writes of its sync token; if they do not come, it fails once with the status 200"""
    a, b = rest_cluster(lab, "ab")
    with Http(b) as late, Http(b) as transaction, Http(b) as patient:
        with cut_off(a):
            token = ask(a, "/set/k/mine").headers["upstash-sync-token"]
            late.send("/incr/n", Upstash_Sync_Token=token)
            transaction.send("/multi-exec", [["INCR", "n"], ["GET", "k"]], Upstash_Sync_Token=token)
            with Http(b) as stream:
                check_equal(stream.ask("/subscribe/c", Upstash_Sync_Token=token).headers["upstash-sync-token"], token, "of a subscription")
            behind = late.read()
            check_refusal(behind, 200, "BEHIND", "a token of a node that is cut off")
            check_equal([one["error"][:6] for one in transaction.read().json], ["BEHIND"] * 2, "an error for each command")
            for usable in behind.headers["upstash-sync-token"], "not-a-token":
                check_equal(late.result("MGET", "k", "n", Upstash_Sync_Token=usable), [None, None], f"with the token {usable}")
            patient.send("/get/k", Upstash_Sync_Token=token)
        response = patient.read()
        while "error" in response.json:  # the link may take more than one timeout to return
            response = patient.ask("/get/k", Upstash_Sync_Token=token)
        check_equal(response.json, {"result": "mine"}, "after the partition")


def scenario_cors_and_reloads(lab):
    """CORS is off until an origin is named; a reload changes origins and users, and ends the streams of a removed user"""
    file, origin = lab.path / "kvd.toml", "https://shop.example"
    file.write_text('rest-users = ["app", "other"]\n')
    (a,) = rest_cluster(lab, "a", "--config", file, users=None)
    add_user(a, "other", ">secret &* +@all")
    preflight = {"token": None, "method": "OPTIONS", "Access_Control_Request_Headers": "authorization,upstash-telemetry-sdk"}
    with Http(a) as http, Http(a) as stream:
        check_refusal(http.ask("/", Origin=origin, **preflight), 403, "ERR the origin", "without --rest-origin")
        check_equal(stream.ask("/subscribe/c", token="other:secret").status, 200, "a stream")
        file.write_text(f'rest-users = ["app"]\nrest-origin = ["{origin}"]\n')
        a.process.send_signal(signal.SIGHUP)
        check_equal([stream.event().get("event"), stream.event()["event"], stream.event()], [None, "error", None], "its events")
        check_refusal(http.ask("/ping", token="other:secret"), 401, "WRONGPASS", "the removed user")
        allowed = http.ask("/", Origin=origin, **preflight)
        check_equal((allowed.status, allowed.headers["access-control-allow-headers"]), (204, "authorization,upstash-telemetry-sdk"),
                    "a preflight")
        for response in http.ask("/ping", Origin=origin), http.ask("/ping", Origin=origin, token=None):
            check_equal((response.headers["access-control-allow-origin"], response.headers["access-control-expose-headers"]),
                        (origin, "Upstash-Sync-Token"), f"with the status {response.status}")
        check("access-control-allow-origin" not in http.ask("/ping", Origin=origin + ".example").headers, "another origin")


def read_changes(http, until="synced"):
    """(names of events, changes, last id) up to an event with this name, or a change of this key."""
    names, changes, cursor = [], [], None
    while until not in names and until not in [change[1] for change in changes]:
        event = http.event()
        check(event, f"the stream has ended before {until}, after {names} and {changes}")
        cursor = event.get("id", cursor)
        if "event" in event:
            names.append(event["event"])
        else:
            changes += json.loads(event["data"])
    return names, changes, cursor


def scenario_events(lab):
    """/changes resumes at another node and resets when it must; no key, value or message forges an event"""
    a, b = rest_cluster(lab, "ab", "--feed-retention", "1h", users="app,reader")
    add_user(a, "reader", ">public %R~cart:* +crdt.changes")
    forged = "x\r\n\r\nid: 1\nevent: reset\ndata: message,chat,forged\n\n"
    redis(a, "MSET", "cart:1", "apple", "cart:\n\nevent: reset", forged, "private", "1", b"cart:\xff", b"\xfe")
    path = "/changes?_token=reader:public"
    with Http(a) as feed:
        check_equal(feed.ask(path, token=None).headers["content-type"], "text/event-stream", "the type")
        names, changes, _ = read_changes(feed)
        check_equal(names, ["reset", "synced"], "the first events")
        check_equal(sorted(((change[1], change[4]) for change in changes), key=str),
                    sorted([("cart:1", "apple"), ("cart:\n\nevent: reset", forged), ({"b64": "Y2FydDr/"}, {"b64": "/g=="})], key=str),
                    "the keys that the user may read")
        redis(b, "HSET", "cart:2", "tea", "1")
        _, _, cursor = read_changes(feed, until="cart:2")
    redis(a, "DEL", "cart:1")
    a.wait_converged()
    with Http(b) as feed:
        feed.ask(path + "&cursor=ALL", token=None, Last_Event_ID=cursor)
        names, changes, cursor = read_changes(feed)
        check_equal((names, [change[:2] for change in changes]), (["synced"], [["del", "cart:1"]]), "at another node")
        redis(a, "FLUSHALL")
        check_equal(read_changes(feed)[:2], (["reset", "synced"], []), "after a flush")
    add_user(b, "reader", "%R~more:*")
    with Http(b) as feed:
        feed.ask(f"{path}&cursor={cursor}", token=None)
        check_equal(feed.event(), {"id": "ALL", "event": "reset", "data": "{}"}, "an expired cursor")
    check_refusal(ask(a, "/changes?cursor=x%0D%0Ay"), 400, "ERR this is no cursor", "a malformed cursor")
    check_refusal(ask(a, "/subscribe/chat", token="reader:public"), 400, "NOPERM", "a subscription without permission")
    with Http(a) as chat:
        chat.ask("/psubscribe/ch*", [])
        check_equal(chat.event(), {"data": "psubscribe,ch*,1"}, "the confirmation")
        redis(a, "PUBLISH", "ch\nat", forged)
        check_equal(chat.event(), {"data": "pmessage,ch*,ch\\nat," + forged.replace("\r", "\\r").replace("\n", "\\n")}, "a message")
        a.stop()
        check_equal(chat.event(), None, "the stream ends with its node")


def scenario_quiet_stream(lab):
    """a quiet stream gets a comment, so that proxies keep it open"""
    (a,) = rest_cluster(lab, "a")
    with Http(a) as chat:
        chat.socket.settimeout(3 * PATIENCE)
        chat.ask("/subscribe/chat")
        chat.event()
        check_equal(chat.input.readline(), b":\n", "the next line")


def scenario_bad_requests(lab):
    """malformed, oversized and slow requests get a status and a reason"""
    (a,) = rest_cluster(lab, "a", "--hello-timeout-ms", "2000")
    ask(a, "/ping")  # later logins are quick
    with Http(a) as silent, Http(a) as slow_header, Http(a) as slow_body, Http(a) as http:
        check_equal((slow_body.result("PING"), http.result("PING")), ("PONG", "PONG"), "logins")
        slow_header.socket.sendall(b"GET /ping HTTP/1.1\r\nHost")
        slow_body.socket.sendall(request_bytes("/", ["SET", "slow", "1"])[:-1])
        for body in b'["SET","k"', b'{"a":1}', b"[" * 100_000, b'["SET","k","\xff"]':
            check_refusal(http.ask("/", body), 400, "ERR the body", f"the body {body[:20]}")
        check_refusal(http.ask("/", b'["DEL"' + b",1" * MIB + b"]"), 413, "ERR the request has more", "too many arguments")
        check_refusal(http.ask("/set/k", b"v" * (9 * MIB)), 400, "ERR", "a value above --max-value")
        check_refusal(http.ask("/get/k", method="DELETE"), 405, "ERR the method", "DELETE")
        check_refusal(ask(a, "/", b"", Content_Length=17 * MIB), 413, "ERR the body has more", "before the body is sent")
        check_refusal(ask(a, "/", b"", token=None, Content_Length=MIB), 401, "NOAUTH", "a large body without a token")
        check_refusal(ask(a, "/get/" + "k" * 20_000), 431, "ERR the URL", "a long URL")
        with Http(a) as other_protocol:
            other_protocol.socket.sendall(b"*1\r\n$4\r\nPING\r\n")
            check_refusal(other_protocol.read(), 400, "ERR this is no valid HTTP", "RESP")
        for slow in slow_header, slow_body:
            check_refusal(slow.read(), 408, "ERR the request did not arrive", "a slow request")
        check_equal((silent.input.read(), slow_body.input.read()), (b"", b""), "the connections are closed")
        check_equal(http.result("DBSIZE"), 0, "a client that has logged in stays, and nothing was written")


def scenario_unread_responses(lab):
    """clients that do not read cost bounded memory and are disconnected; one that reads late gets its whole response"""
    (a,) = rest_cluster(lab, "a", "--output-limit", "16M", "--hello-timeout-ms", "2000", "--io-threads", "1")
    ask(a, "/set/large", b"v" * MIB)
    before = a.peak_memory_mib()
    with Http(a) as deaf, Http(a) as subscriber, Http(a) as http:
        check_equal(http.result("PING"), "PONG", "a login")
        deaf.socket.sendall(request_bytes("/get/large") * 500)
        subscriber.ask("/subscribe/chat")
        eventually(lambda: redis(a, "PUBLISH", "chat", b"m" * MIB) == 0, "the subscriber is disconnected", step=0)
        check_refusal(http.ask("/pipeline", [["GET", "large"]] * 500), 400, "ERR the commands have run", "large results")
        http.send("/pipeline", [["GET", "large"]] * 11, Connection="close")
        check_equal(len(http.read().json), 11, "a large response before the end of its connection")
        eventually(lambda: rejected(a, "slow_reader") == 2, "both are counted")
    check(a.peak_memory_mib() - before < 200, f"the peak memory has grown from {before} to {a.peak_memory_mib()} MiB")


def scenario_rules_of_the_port(lab):
    """the port is off by default, needs users, needs TLS beyond loopback, and counts for --max-clients"""
    node = lab.prepare("a")
    for flags, part in ((["--rest", "127.0.0.1:0"], "needs --rest-users"),
                        (["--rest", "0.0.0.0:0", "--rest-users", "app"], "is not a loopback address"),
                        (["--rest", node.doors["resp"], "--rest-users", "app"], "is already the address of --resp"),
                        (["--rest-users", "app:secret"], "without passwords"),
                        (["--rest-origin", "https://shop.example/"], "is no origin"),
                        (["--rest-proxy", "proxy.example"], "is no IP address")):
        check_contains(node.refuses_to_start(2, "--check-config", *flags), part, " ".join(flags))
    node.launch()
    check("rest=" not in node.process.stdout.readline().decode(), "the ready line names no such port")
    authority = Authority(lab)
    secure = lab.prepare("b", *authority.flags("b"), "--rest-users", "app", "--max-clients", "2")
    secure.doors["rest"], secure.certificate = free_address(), authority.client
    secure.start().ok("redis", "ACL", "SETUSER", "app", "on", ">secret", "+ping")
    check_refusal(ask(secure, "/ping"), 400, "ERR this node takes only connections with TLS", "plain HTTP")
    context = tls_context(authority.client)
    with contextlib.ExitStack() as stack:
        def is_served():
            return stack.enter_context(Http(secure, context)).ask("/ping").status == 200

        for _ in range(2):
            eventually(is_served, "a client with TLS is served")
        with Http(secure, context) as third:
            check_refusal(third.read(), 503, "ERR max number of clients", "the third client")


def scenario_one_shard(lab):
    """a port serves the keys of its shard, and its sync tokens hold there"""
    (a,) = rest_cluster(lab, "a", "--shard", "one", "--slots", "0-8191")
    token = eventually(lambda: (r := ask(a, "/set/b/1")).status == 200 and r.headers["upstash-sync-token"], "a key of the shard")
    check_equal(ask(a, "/get/b", Upstash_Sync_Token=token).json, {"result": "1"}, "with its token")
    check_refusal(ask(a, "/get/a"), 400, "CLUSTERDOWN", "a key of no known shard")
