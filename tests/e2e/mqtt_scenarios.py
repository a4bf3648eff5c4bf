"""kvctl mqtt between a node and Debian's mosquitto."""

import contextlib
import pathlib
import re
import signal
import socket
import subprocess
import threading
import time

from certificates import Authority
from failover_scenarios import connects
from feeds import Service, addresses, run_all
from harness import PATIENCE, check, check_contains, check_equal, eventually, free_address, freeze, need_program, promptly
from shards import ShardedCluster, ask

INBOUND = "--keys", "sensors/#", "--streams", "alerts/+", "--key-prefix", "in:"
OUTBOUND = "--publish", "out:", "--topic-prefix", "prices/"


class Broker:
    def __init__(self, lab, *settings):
        need_program("/usr/sbin/mosquitto", "mosquitto")
        need_program("mosquitto_pub", "mosquitto-clients")
        self.lab, self.address = lab, free_address()
        self.host, self.port = self.address.split(":")
        self.file = lab.path / "mosquitto.conf"
        self.file.write_text("\n".join(["user root", f"listener {self.port} {self.host}", *(settings or ["allow_anonymous true"]), ""]))

    def __enter__(self):
        self.process = subprocess.Popen(["/usr/sbin/mosquitto", "-c", self.file], stderr=subprocess.DEVNULL)
        eventually(lambda: connects(self.address), "the broker listens")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def restart(self):
        self.process.terminate()
        self.process.wait()
        self.__enter__()

    def bridge(self, node, *options):
        return Service(self.lab, "-n", addresses(node), "mqtt", "--broker", self.address, *options)

    def publish(self, topic, payload, *more):
        subprocess.run(["mosquitto_pub", "-h", self.host, "-p", self.port, "-q", "1", "-t", topic, *(["-s"] if payload else ["-n"]), *more],
                       input=payload, check=True, timeout=PATIENCE)  # fmt: skip

    def publish_all(self, messages, retain=False, qos=1):
        """Publishes pairs of a topic and a payload at full speed, which mosquitto_pub can do for only one topic."""

        def packet(kind, body):
            size, header = len(body), [kind]
            while size > 127:
                size, header = size >> 7, [*header, size & 127 | 128]
            return bytes([*header, size]) + body

        with socket.create_connection((self.host, self.port), PATIENCE) as link, link.makefile("rb") as answers:
            link.sendall(packet(0x10, b"\0\4MQTT\4\2\0\0\0\0"))
            answers.read(4)
            for begin in range(0, len(messages), 500):
                part = messages[begin:begin + 500]
                link.sendall(b"".join(packet(0x30 + 2 * qos + retain, bytes([0, len(topic)]) + topic.encode() + b"\0\1" * qos + payload)
                                      for topic, payload in part) + packet(0xC0, b""))  # fmt: skip
                expected = b"\x40\2\0\1" * len(part) * qos + b"\xd0\0"  # the last one answers the ping
                check_equal(answers.read(len(expected)), expected, "acknowledgements")

    def subscribe(self, *options):
        done = subprocess.run(["mosquitto_sub", "-h", self.host, "-p", self.port, "-V", "5", *options],
                              capture_output=True, text=True, timeout=PATIENCE)  # fmt: skip
        return done.stdout.splitlines()

    def leave_session(self, client_id, *filters):
        """Leaves a persistent session as a bridge of 0.3.0 does."""
        self.subscribe("-i", f"{client_id}-in", "-c", "-q", "1", "-E", *(word for each in filters for word in ("-t", each)))

    def retained(self):
        return dict(line.split(" ", 1) for line in self.subscribe("-t", "prices/#", "-v", "--retained-only", "-W", "1"))

    def await_retained(self, expected):
        eventually(lambda: self.retained() == expected, f"the broker retains {expected}")


def expiring(seconds):
    return "-V", "5", "-D", "publish", "message-expiry-interval", str(seconds)


def await_stored(broker, node):
    """Waits until the bridge has stored the earlier messages."""
    mark = b"%d" % time.monotonic_ns()
    broker.publish("sensors/mark", mark)
    eventually(lambda: ask(node, "GET", "in:sensors/mark") == mark, "the messages are stored")


def alerts(node):
    return [fields[1] for _, fields in ask(node, "XRANGE", "in:alerts/door", "-", "+")]


def numbered(first, end, padding=0):
    return [b"%d" % number + b" " * padding for number in range(first, end)]


def send_alerts(broker, payloads):
    broker.publish_all([("alerts/door", payload) for payload in payloads])


def await_alerts(node, expected):
    eventually(lambda: ask(node, "XLEN", "in:alerts/door") >= len(expected), f"{len(expected)} alerts are stored")
    check_equal([each.strip() for each in alerts(node)], [each.strip() for each in expected], "alerts")


@contextlib.contextmanager
def steady_alerts(broker, sent):
    """Publishes further alerts all the time, and appends them to `sent`."""
    stop = threading.Event()

    def send():
        while not stop.wait(0.002):
            more = numbered(len(sent), len(sent) + 1)
            send_alerts(broker, more)
            sent.extend(more)

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def client_id_of(bridge):
    bridge.await_note("subscribed")
    return re.search(r"subscribed as (\S+)-in", bridge.notes())[1]


def figure(node, name, direction):
    series = f"starling_service_{name}{{"
    return sum(value for key, value in node.metrics().items() if key.startswith(series) and f'direction="{direction}"' in key)


def await_figure(node, name, direction, is_right):
    eventually(lambda: is_right(figure(node, name, direction)), f"{name} of the direction {direction} is right", step=0.2)


def peak_memory_mib(bridge):
    return int(re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{bridge.process.pid}/status").read_text())[1]) / 1024


def scenario_messages_are_stored(lab):
    """messages become strings and entries, at least once although the bridge and the node are killed"""
    node = lab.node("a")
    with Broker(lab) as broker:
        broker.publish("sensors/old", b"retained", "-r")
        with broker.bridge(node, *INBOUND, "--max-entries", "5") as bridge:
            bridge.await_note("subscribed")
            run_all(node, "SET in:alerts/text 1")
            for topic, payload in [("sensors/a/b", b"\x00\xff"), ("sensors/gone", b"1"), ("sensors/gone", b""), ("other", b"1"),
                                   ("alerts/text", b"lost"), ("alerts/door", b"1")]:  # fmt: skip
                broker.publish(topic, payload)
            eventually(lambda: alerts(node) == [b"1"], "the alert is stored")
            check_equal(ask(node, "MGET", "in:sensors/old", "in:sensors/a/b"), [b"retained", b"\x00\xff"], "strings")
            check_equal(len(ask(node, "KEYS", "in:*")), 4, "keys")
            check_contains(bridge.notes(), "a message of alerts/text is dropped", "the report")

            await_figure(node, "dropped_messages_total", "in", lambda count: count == 1)
            await_figure(node, "failing_keys", "in", lambda count: count == 1)
            check(figure(node, "received_bytes_total", "in") > 50, "the bytes are not counted")

            node.kill()
            broker.publish("alerts/door", b"2")
            bridge.await_note("trying again")  # it has the message, and cannot store it
            bridge.kill()
            broker.publish("alerts/door", b"3")
            node.start()
            bridge.start()
            eventually(lambda: alerts(node) == [b"1", b"2", b"3"], "the broker delivers both again")

            freeze(node.process)
            for number in range(4, 8):
                broker.publish("alerts/door", b"%d" % number)
            node.process.send_signal(signal.SIGCONT)
            eventually(lambda: alerts(node) == [b"3", b"4", b"5", b"6", b"7"], "the stream is trimmed")


def scenario_changes_are_published(lab):
    """keys become retained messages; deletes while the bridge was away, and a broker that has lost them all, are made up for"""
    node = lab.node("a")
    run_all(node, "MSET out:tea 3 out:a+b# 4 other 5", "HSET out:h x 1", "RPUSH out:l a b", 'JSON.SET out:j $ {"n":1}')
    expected = {"prices/tea": "3", "prices/a%2bb%23": "4", "prices/h": '{"x":"1"}', "prices/l": '["a","b"]', "prices/j": '{"n":1}'}
    broker = Broker(lab)
    with broker.bridge(node, *OUTBOUND) as bridge:
        bridge.await_note("trying again")
        with broker:
            broker.await_retained(expected)
            await_figure(node, "sent_bytes_total", "out", lambda count: count > 50)
            run_all(node, "DEL out:tea", "HSET out:h y 2")
            expected |= {"prices/h": '{"x":"1","y":"2"}'}
            del expected["prices/tea"]
            broker.await_retained(expected)
            bridge.kill()
            run_all(node, "DEL out:a+b#")
            del expected["prices/a%2bb%23"]
            bridge.start()
            broker.await_retained(expected)
        run_all(node, "MSET out:x 1 out:y 2")
        expected |= {"prices/x": "1", "prices/y": "2"}
        await_figure(node, "backlog_changes", "out", lambda count: count >= 2)
        check(figure(node, "lag_seconds", "out") > 0.5, "there is no lag without a broker")
        check_contains(node.kvctl("doctor").stdout, "the broker: ", "the problem")
        node.restart()
        with broker:
            broker.await_retained(expected)


def scenario_odd_and_many_keys(lab):
    """keys that the broker cannot take are reported and stop no other; a flush removes thousands of retained messages"""
    node, many = lab.node("a"), {f"prices/{number}": "1" for number in range(2500)}
    run_all(node, f"SET out:deep{'/' * 201} 1", f"SET out:large {'v' * 3000}", f"SET out:huge {'v' * 9000}",
            *(f"SET out:{number} 1" for number in range(len(many))))  # fmt: skip
    with Broker(lab, "allow_anonymous true", "message_size_limit 2000", "max_packet_size 5000") as broker:
        with broker.bridge(node, *OUTBOUND) as bridge:
            bridge.await_note("is not published", 3)
            broker.await_retained(many)
            run_all(node, f"SET out:0 {'v' * 3000}")
            del many["prices/0"]
            broker.await_retained(many)
            await_figure(node, "failing_keys", "out", lambda count: count == 4)
            run_all(node, "FLUSHALL")
            broker.await_retained({})
            await_figure(node, "failing_keys", "out", lambda count: count == 0)
            check("trying again" not in bridge.notes(), "the bridge has lost its connection")
            check("does not list" not in bridge.notes(), "the bridge takes a complete list for a cut one")


def scenario_no_loops(lab):
    """a bridge does not store what it publishes, and a loop through a second bridge ends"""
    node = lab.node("a")
    check_contains(node.fails(2, "mqtt", "--keys", "#", "--key-prefix", "out:x", *OUTBOUND), "overlap", "one prefix for both directions")
    check_contains(node.fails(2, "mqtt", "--keys", "a/#/b"), "topic filters", "a wrong filter")
    check_contains(node.fails(2, "mqtt", "--keys", "+/fire", "--streams", "alerts/#"), "twice", "filters that overlap")
    check_contains(node.fails(2, "mqtt", "--keys", "$share/g/a/#", "--streams", "a/b"), "twice", "a shared filter that overlaps")
    check_contains(node.fails(2, "mqtt", "--keys", "$share/+/a"), "topic filters", "a wrong group")
    with Broker(lab) as broker, broker.bridge(node, "--keys", "#", "--key-prefix", "in:", "--publish", "out:prices/", "--topic-prefix",
                                              "prices/") as first:  # fmt: skip
        with broker.bridge(node, "--client-id", "second", "--keys", "prices/#", "--key-prefix", "out:") as second:
            for bridge in first, second:
                bridge.await_note("subscribed")
            run_all(node, "SET out:prices/tea 3", "SET out:prices/offer 2 EX 100")
            broker.await_retained({"prices/tea": "3", "prices/offer": "2"})
            before = ask(node, "SESSION")
            time.sleep(1)
            check_equal((ask(node, "SESSION"), ask(node, "KEYS", "in:*")), (before, []), "writes and keys")
            second.kill()
            run_all(node, "SET out:prices/tea 4")
            broker.await_retained({"prices/tea": "4", "prices/offer": "2"})
            first.kill()
            run_all(node, "SET out:prices/tea 5")
            second.start()
            second.await_note("subscribed", 2)
            check_equal(ask(node, "GET", "out:prices/tea"), b"5", "a write after the queued echo")
            check_contains(second.notes(), "has published them from the same keys", "the warning")


def scenario_a_loop_between_clusters_ends(lab):
    """two clusters that store and publish each other's keys stop writing, and warn"""
    nodes = lab.node("a"), lab.node("b")
    with Broker(lab) as broker, contextlib.ExitStack() as bridges:
        bridges.enter_context(broker.bridge(nodes[0], "--publish", "a/b/", "--topic-prefix", "b/"))
        bridges.enter_context(broker.bridge(nodes[1], "--publish", "a/b/", "--topic-prefix", "a/b/"))
        for node, options in zip(nodes, [("--keys", "a/b/#"), ("--keys", "b/#", "--key-prefix", "a/")]):
            bridge = bridges.enter_context(broker.bridge(node, *options))
            bridge.await_note("subscribed")
        run_all(nodes[0], "SET a/b/tea 3", "SET a/b/offer 2 EX 100")
        eventually(lambda: ask(nodes[1], "MGET", "a/b/tea", "a/b/offer") == [b"3", b"2"], "the keys are copied")

        def is_quiet():
            before = [ask(node, "SESSION") for node in nodes]
            time.sleep(0.7)
            return before == [ask(node, "SESSION") for node in nodes]

        eventually(is_quiet, "the writes end")
        eventually(lambda: run_all(nodes[0], "INCR a/b/n") and "they can undo later writes" in bridge.notes(), "the warning")


def scenario_tls_and_a_password(lab):
    """the bridge logs in over TLS, and exits if the broker refuses its password"""
    node, authority = lab.node("a"), Authority(lab)
    server, client, users = authority.sign("broker"), authority.client, lab.path / "users"
    with_broker = Broker(lab, f"cafile {server}/ca.crt", f"certfile {server}/tls.crt", f"keyfile {server}/tls.key",
                         "require_certificate true", f"password_file {users}")  # fmt: skip
    subprocess.run(["mosquitto_passwd", "-c", "-b", users, "app", "secret"], check=True)
    login = ["--broker-tls-ca", client / "ca.crt", "--broker-tls-cert", client / "tls.crt", "--broker-tls-key", client / "tls.key",
             "--broker-user", "app", "--broker-password-file", lab.path / "password"]  # fmt: skip
    with with_broker as broker:
        (lab.path / "password").write_text("wrong")
        check_contains(node.fails(7, "mqtt", "--broker", broker.address, *INBOUND, *login), "refuses the connection", "a wrong password")
        (lab.path / "password").write_text("secret")
        with broker.bridge(node, *INBOUND, *login) as bridge:
            bridge.await_note("subscribed")
            broker.publish("alerts/door", b"1", "--cafile", client / "ca.crt", "--cert", client / "tls.crt", "--key", client / "tls.key",
                           "-u", "app", "-P", "secret")  # fmt: skip
            eventually(lambda: alerts(node) == [b"1"], "the alert is stored")


def scenario_shared_subscriptions(lab):
    """two bridges with the same options divide the messages of a shared subscription, and keep their sessions over restarts"""
    node, options = lab.node("a"), ("--streams", "$share/g/alerts/#", "--key-prefix", "in:")
    with Broker(lab) as broker, broker.bridge(node, *options) as first, broker.bridge(node, *options) as second:
        check(client_id_of(first) != client_id_of(second), "the bridges have one client ID")
        second.kill()
        send_alerts(broker, numbered(0, 20))
        eventually(lambda: len(alerts(node)) == 10, "the first bridge stores its share")
        second.start()
        eventually(lambda: sorted(alerts(node), key=int) == numbered(0, 20), "each alert is stored once")


def scenario_changed_filters(lab):
    """a bridge with other filters stores the queued messages, removes the old subscriptions, and stores no message twice"""
    node, sent = lab.node("a"), []
    with Broker(lab) as broker:
        with broker.bridge(node, "--streams", "alerts/door", "--keys", "old/#", "--key-prefix", "in:") as bridge:
            client_id = client_id_of(bridge)
        broker.publish("old/queued", b"1")
        with broker.bridge(node, "--streams", "alerts/#", "--key-prefix", "in:") as bridge:
            with steady_alerts(broker, sent):
                check_equal(client_id_of(bridge), client_id, "the client ID")
            broker.publish("old/later", b"1")
            send_alerts(broker, [b"same", b"same"])
            await_alerts(node, [*sent, b"same", b"same"])
            check_equal(ask(node, "KEYS", "in:old/*"), [b"in:old/queued"], "keys of the removed filter")
            check("dropped" not in bridge.notes(), "a message is dropped")


def scenario_retained_messages_after_a_restart(lab):
    """a restarted bridge fetches the retained messages that it has missed, and no others"""
    node = lab.node("a")
    with Broker(lab) as broker:
        broker.leave_session("shop", "sensors/#", "alerts/door")  # the second filter is unknown to the bridge, and overlaps its own
        run_all(node, "SET in:sensors/upgraded newer", "RPUSH in:sensors/refused 1")
        broker.publish("sensors/upgraded", b"old", "-r", "-q", "0")
        with broker.bridge(node, *INBOUND, "--client-id", "shop") as bridge:
            bridge.await_note("subscribed")
            names = "missed", "live", "edited", "again", "queued", "refused"
            broker.publish_all([(f"sensors/{name}", b"old") for name in names] + [("alerts/door", b"1")], retain=True)
            broker.publish_all([("sensors/live", b"newer"), ("sensors/again", b"between")])
            broker.publish("sensors/again", b"old", "-r")
            broker.publish("alerts/door", b"2")
            await_alerts(node, [b"1", b"2"])
            run_all(node, "SET in:sensors/edited newer", "DEL in:sensors/refused")
            broker.publish("sensors/later", b"1", "-q", "0")
            eventually(lambda: ask(node, "EXISTS", "in:sensors/later"), "the bridge has acknowledged the earlier messages")
            bridge.kill()
            for name in "missed", "queued":
                broker.publish(f"sensors/{name}", b"new", "-r", "-q", "0")
            broker.publish("sensors/queued", b"newer")
            bridge.start()
            bridge.await_note("subscribed", 2)
            found = {name: ask(node, "GET", f"in:sensors/{name}") for name in (*names, "upgraded")}
            check_equal(found, dict.fromkeys(found, b"newer") | {"missed": b"new", "again": b"old", "refused": b"old"}, "keys")
            check_equal(alerts(node), [b"1", b"2"], "alerts")
            check("unknown number" not in bridge.notes(), "the bridge takes a complete list for a cut one")
            check_contains(bridge.notes(), "the retained message of sensors/queued is not stored", "the warning")


def scenario_seen_retained_messages_change_nothing(lab):
    """a replay neither gives its TTL to a later write, nor replaces one after the digests were evicted"""
    node = lab.node("a")
    with Broker(lab) as broker, broker.bridge(node, *INBOUND) as bridge:
        bridge.await_note("subscribed")
        for name in "written", "renewed":
            broker.publish(f"sensors/{name}", b"on", "-r", *expiring(1000))
        await_stored(broker, node)
        await_stored(broker, node)  # and acknowledged
        bridge.kill()
        run_all(node, "SET in:sensors/written on")
        broker.publish("sensors/renewed", b"on", "-r", "-q", "0", *expiring(5000))
        bridge.start()
        bridge.await_note("subscribed", 2)
        check_equal(ask(node, "TTL", "in:sensors/written"), -1, "the TTL of the later write")
        check(ask(node, "TTL", "in:sensors/renewed") > 4000, "the message that was published again has its old TTL")
        bridge.kill()
        run_all(node, "SET in:sensors/written off", f"DEL starling.mqtt:retained:{broker.address}")
        bridge.start()
        bridge.await_note("subscribed", 3)
        check_equal(ask(node, "GET", "in:sensors/written"), b"off", "the later write")
        check_contains(bridge.notes(), "was evicted or deleted", "the warning")


def scenario_messages_write_only_strings(lab):
    """no message changes a key of another type, and one with the value of its key still wins against older writes"""
    node, member = lab.cluster("a", "b", flags=["--allow-faults"])
    with Broker(lab) as broker, broker.bridge(node, *INBOUND) as bridge:
        bridge.await_note("subscribed")
        run_all(node, "RPUSH in:sensors/list 1", "SET in:sensors/door closed")
        node.wait_converged()
        node.ok("partition")
        run_all(member, "SET in:sensors/door open")
        broker.publish("sensors/list", b"")
        broker.publish("sensors/list", b"1", *expiring(100))
        broker.publish("sensors/door", b"closed")
        await_stored(broker, node)
        node.ok("heal")
        node.wait_converged()
        check_equal((ask(node, "LLEN", "in:sensors/list"), ask(member, "GET", "in:sensors/door")), (1, b"closed"), "keys")
        check_equal(bridge.notes().count("a message of sensors/list is dropped"), 2, "warnings")


def scenario_queued_messages_keep_their_expiry(lab):
    """a message that leaves the queue in its last second does not become a key without a TTL"""
    node = lab.node("a")
    with Broker(lab) as broker, broker.bridge(node, *INBOUND) as bridge:
        bridge.await_note("subscribed")
        bridge.kill()
        broker.publish("sensors/lasting", b"1")
        for seconds in range(1, 8):
            broker.publish(f"sensors/ttl/{seconds}", b"1", *expiring(seconds))
        time.sleep(1)
        bridge.start()
        await_stored(broker, node)
        check_equal([seconds for seconds in range(1, 8) if ask(node, "TTL", f"in:sensors/ttl/{seconds}") == -1], [], "keys without a TTL")
        check_equal(ask(node, "TTL", "in:sensors/lasting"), -1, "the TTL of a message without expiry")


def scenario_lists_that_overflow_the_broker(lab):
    """both directions warn and go on if Mosquitto drops retained messages, and the answers behind them"""
    node = lab.node("a")
    run_all(node, *(("SET", f"out:{number}", "v" * 20_000) for number in range(1500)))
    with Broker(lab, "allow_anonymous true", "max_queued_messages 50") as broker:
        for prefix in "sensors", "prices":
            broker.publish_all([(f"{prefix}/{number}", bytes(20_000)) for number in range(1500)], retain=True, qos=0)
        with broker.bridge(node, "--keys", "sensors/#,other/#", "--key-prefix", "in:", *OUTBOUND) as bridge:
            bridge.await_note("subscribed")
            is_complete = len(ask(node, "KEYS", "in:sensors/*")) == 1500
            check(is_complete or "unknown number of retained messages" in bridge.notes(), "the loss is silent")
            broker.publish("other/a", b"1")
            eventually(lambda: ask(node, "EXISTS", "in:other/a"), "the second filter works")
            run_all(node, "SET out:new 1")
            eventually(lambda: broker.subscribe("-t", "prices/new", "-C", "1", "-W", "1") == ["1"], "a new key is published")
            check("trying again" not in bridge.notes(), "the bridge has lost its connection")


def scenario_a_broker_restart_is_reported(lab):
    """a bridge warns that a restart of Mosquitto has ended its shared subscription, and renews that"""
    node = lab.node("a")
    with Broker(lab, "allow_anonymous true", "persistence true", f"persistence_location {lab.path}/") as broker:
        with broker.bridge(node, "--streams", "$share/g/alerts/#", "--key-prefix", "in:") as bridge:
            bridge.await_note("subscribed")
            bridge.restart()
            bridge.await_note("subscribed", 2)
            check("has restarted" not in bridge.notes(), "the bridge warns without a restart of the broker")
            broker.restart()
            bridge.await_note("forgets shared subscriptions")
            bridge.await_note("subscribed", 3)
            send_alerts(broker, [b"1"])
            await_alerts(node, [b"1"])
            broker.file.write_text(broker.file.read_text().replace("anonymous true", "anonymous false"))
            broker.restart()
            check_equal(bridge.exit_code(), 7, "the exit code")
            check_contains(node.kvctl("doctor").stdout, "refuses the connection", "the last report")


def save_state(broker):
    broker.process.send_signal(signal.SIGUSR1)
    eventually((broker.lab.path / "mosquitto.db").exists, "the broker saves its state")


def scenario_a_broker_crash_undoes_no_message(lab):
    """a retained message from the last save of Mosquitto replaces no later one, whether or not the bridge restarts, too"""
    node = lab.node("a")
    with Broker(lab, "allow_anonymous true", "persistence true", f"persistence_location {lab.path}/") as broker:
        broker.publish("sensors/door", b"closed", "-r")
        with broker.bridge(node, *INBOUND) as bridge:
            bridge.await_note("subscribed")
            await_stored(broker, node)
            broker.publish("sensors/later", b"1", "-q", "0")
            eventually(lambda: ask(node, "EXISTS", "in:sensors/later"), "the bridge has acknowledged the retained message")
            save_state(broker)
            for crashes, value in enumerate([b"open", b"ajar"], 1):
                broker.publish("sensors/door", value, "-r")
                await_stored(broker, node)
                await_stored(broker, node)  # and its digest
                if crashes == 2:
                    bridge.kill()
                broker.__exit__()
                broker.__enter__()
                if crashes == 2:
                    bridge.start()
                bridge.await_note("subscribed", crashes + 1)
                check_equal(ask(node, "GET", "in:sensors/door"), value, "the key")
                check_equal(bridge.notes().count("the retained message of sensors/door is not stored"), crashes, "warnings")
            bridge.kill()
            broker.publish("sensors/door", b"locked", "-r", "-q", "0")
            bridge.start()
            eventually(lambda: ask(node, "GET", "in:sensors/door") == b"locked", "a later connection fetches retained messages again")


def check_crash_keeps(value, broker, bridge, node):
    broker.__exit__()
    broker.__enter__()
    bridge.await_note("subscribed", 2)
    await_stored(broker, node)
    check_equal(ask(node, "GET", "in:sensors/door"), value, "the key after the crash")
    bridge.await_note("the broker has restarted, perhaps after a crash")


def scenario_a_broker_crash_that_loses_the_session(lab):
    """a retained message from a save that is older than the session of the bridge replaces no later one"""
    node = lab.node("a")
    with Broker(lab, "allow_anonymous true", "persistence true", f"persistence_location {lab.path}/") as broker:
        broker.publish("sensors/door", b"closed", "-r")
        save_state(broker)
        with broker.bridge(node, *INBOUND) as bridge:
            bridge.await_note("subscribed")
            broker.publish("sensors/door", b"open", "-r")
            await_stored(broker, node)
            await_stored(broker, node)  # and its digest
            check_crash_keeps(b"open", broker, bridge, node)
            check_contains(bridge.notes(), "has lost the session", "the warnings")


def scenario_a_broker_crash_after_qos_0(lab):
    """a crash undoes no message with QoS 0, although such a message leaves no gap in the packet IDs"""
    node = lab.node("a")
    with Broker(lab, "allow_anonymous true", "persistence true", f"persistence_location {lab.path}/") as broker:
        with broker.bridge(node, *INBOUND) as bridge:
            def publish(value):
                broker.publish("sensors/door", value, "-r", "-q", "0")
                eventually(lambda: ask(node, "GET", "in:sensors/door") == value, "the message is stored")
                broker.publish("sensors/later", value, "-q", "0")
                eventually(lambda: ask(node, "GET", "in:sensors/later") == value, "its digest is stored")

            bridge.await_note("subscribed")
            publish(b"closed")
            save_state(broker)
            publish(b"open")
            check_crash_keeps(b"open", broker, bridge, node)


def scenario_failover_to_a_node_that_lacks_messages(lab):
    """there, the message of a bridge wins although the key has its value, and an empty message is reported"""
    a, b = lab.cluster("a", "b", flags=["--sync", "always"])
    of_bridge = "-r", "-V", "5", "-D", "publish", "user-property", "starling-from", "elsewhere"
    with Broker(lab) as broker, Service(lab, "-n", addresses(a, b), "mqtt", "--broker", broker.address, *INBOUND) as bridge:
        bridge.await_note("subscribed")
        broker.publish("sensors/door", b"closed", *of_bridge)
        await_stored(broker, a)
        a.wait_converged()
        a.ok("partition")
        broker.publish("sensors/door", b"open", *of_bridge)
        broker.publish("sensors/alarm", b"on")
        await_stored(broker, a)
        a.kill()
        broker.publish("sensors/door", b"closed", *of_bridge)
        broker.publish("sensors/alarm", b"")
        bridge.await_note("the empty message of sensors/alarm may be undone")
        a.start()
        a.wait_converged()
        check_equal(ask(b, "GET", "in:sensors/door"), b"closed", "the key")

        def deletes_without_warning():
            before = bridge.notes().count("may be undone")
            broker.publish("sensors/alarm", b"")
            await_stored(broker, b)
            await_stored(broker, b)
            return bridge.notes().count("may be undone") == before

        eventually(deletes_without_warning, "the warnings end")
        check_equal(ask(b, "EXISTS", "in:sensors/alarm"), 0, "the deleted key")


def scenario_a_restored_copy_has_its_own_session(lab):
    """the bridge of a cluster that was restored from a backup takes no messages from the bridge of the original"""
    node, copy = lab.node("a"), lab.node("b")
    with Broker(lab) as broker:
        with broker.bridge(node, *INBOUND) as bridge:
            client_id = client_id_of(bridge)
        node.ok("backup", lab.path / "backup")
        copy.ok("restore", lab.path / "backup")
        with broker.bridge(copy, *INBOUND) as bridge:
            check(client_id_of(bridge) != client_id, "the copy has the session of the original")
        with Service(lab, "-n", addresses(node, node), "mqtt", "--broker", broker.address, *INBOUND) as bridge:
            check_equal(client_id_of(bridge), client_id, "the client ID of the original with other endpoints")


def scenario_default_client_ids(lab):
    """bridges without --client-id take no messages from each other, and a second one with the same options waits for the first"""
    node, other_node = lab.node("a"), lab.node("b")
    streams = "--streams", "alerts/#", "--key-prefix", "in:"
    with Broker(lab) as broker, broker.bridge(node, *streams) as first, broker.bridge(other_node, *streams) as at_other_node:
        with broker.bridge(node, "--keys", "sensors/#", "--key-prefix", "in:") as for_keys:
            check_equal(len({client_id_of(each) for each in (first, at_other_node, for_keys)}), 3, "client IDs")
        with broker.bridge(node, *streams) as second:
            second.await_note("waiting until it ends")
            first.kill()
            send_alerts(broker, numbered(0, 30))
            for each in node, other_node:
                await_alerts(each, numbered(0, 30))
            check_equal(client_id_of(second), client_id_of(first), "the client ID")


def scenario_the_session_of_an_older_bridge(lab):
    """the messages that wait for the default client ID of 0.3.0 are stored, unless they are those of another bridge"""
    node, other_node = lab.node("a"), lab.node("b")
    with Broker(lab) as broker:
        broker.leave_session("starling", "sensors/#", "alerts/+")
        send_alerts(broker, numbered(0, 5))
        with broker.bridge(other_node, "--keys", "other/#") as stranger:
            stranger.await_note("store its messages with --client-id starling")
        with broker.bridge(node, *INBOUND) as bridge:
            check(client_id_of(bridge) != "starling", "the bridge keeps the old ID")
            send_alerts(broker, numbered(5, 10))
            await_alerts(node, numbered(0, 10))
        check_equal(broker.subscribe("-i", "starling-in", "-c", "-t", "none", "-W", "1"), [], "messages in the old session")


def scenario_expiry(lab):
    """keys and hash fields leave the broker on time while a member is down, and the expiry of a message becomes a TTL"""
    node, member = lab.cluster("a", "b")
    with Broker(lab) as broker, broker.bridge(node, *INBOUND, *OUTBOUND) as bridge:
        bridge.await_note("subscribed")
        member.kill()
        run_all(node, "MSET out:tea 1 out:kept 2", "RPUSH out:list a", "HSET out:hash x 1 y 2", "EXPIRE out:kept 3")
        run_all(node, "PERSIST out:kept")
        broker.await_retained({"prices/tea": "1", "prices/kept": "2", "prices/list": '["a"]', "prices/hash": '{"x":"1","y":"2"}'})
        run_all(node, "EXPIRE out:tea 2", "EXPIRE out:list 2", "HEXPIRE out:hash 2 FIELDS 1 x")
        promptly(lambda: broker.retained() == {"prices/kept": "2", "prices/hash": '{"y":"2"}'}, "the expired values are gone", 6)
        for seconds in 100, 500, None:
            broker.publish("sensors/t", b"1", *(expiring(seconds) if seconds else []))
            eventually(lambda: ask(node, "TTL", "in:sensors/t") in (range(seconds - 50, seconds + 1) if seconds else [-1]), "the TTL")


def scenario_bursts(lab):
    """with Mosquitto's defaults the bridge stores 3,000 retained messages, and bursts that come while the node hangs"""
    node = lab.node("a")
    with Broker(lab) as broker:
        broker.publish_all([(f"sensors/{number}", b"1") for number in range(3000)], retain=True)
        with broker.bridge(node, *INBOUND) as bridge:
            bridge.await_note("subscribed")
            check_equal(len(ask(node, "KEYS", "in:sensors/*")), 3000, "keys")
            sent = []
            for more in numbered(0, 10_000), numbered(10_000, 16_000, padding=4000):  # the second overflows the socket, too
                freeze(node.process)
                send_alerts(broker, more)
                node.process.send_signal(signal.SIGCONT)
                sent += more
                await_alerts(node, sent)
            check("has dropped" not in bridge.notes(), "a message is reported as dropped")


def scenario_drops_are_reported(lab):
    """the bridge warns of a full queue, a lost session and a client with its ID"""
    node, broker = lab.node("a"), Broker(lab, "allow_anonymous true", "sys_interval 1")
    with broker.bridge(node, *INBOUND, "--client-id", "shop") as bridge:
        with broker:
            bridge.await_note("subscribed")
            bridge.kill()
            send_alerts(broker, numbered(0, 1234))
            bridge.start()
            bridge.await_note("the broker has dropped messages for the bridge: 23")
            dropped = int(re.search(r"for the bridge: (\d+)", bridge.notes()).group(1))
            check(dropped >= 234, "too few drops")  # the queue may still hold a message from before the kill
            await_alerts(node, numbered(0, 1234 - dropped))
            await_figure(node, "dropped_messages_total", "in", lambda count: count == dropped)
            bridge.await_note("subscribed", 2)
            broker.leave_session("other", "other")
            broker.publish_all([("other", b"1")] * 1001)
            bridge.await_note("the broker is dropping messages")
        with broker:
            bridge.await_note("has lost the session")

            def is_takeover_reported():
                broker.leave_session("shop", "alerts/+")
                return "Another client probably has the ID shop" in bridge.notes()

            eventually(is_takeover_reported, "the bridge warns of the other client", step=0.7)


def scenario_large_messages(lab):
    """messages and keys that are too large are reported, and take little memory"""
    node = lab.node("a")
    with Broker(lab) as broker, broker.bridge(node, *INBOUND, *OUTBOUND) as bridge:
        bridge.await_note("subscribed")
        broker.publish("sensors/huge", bytes(60 << 20))
        bridge.await_note("the broker has dropped messages for the bridge: 1.")
        run_all(node, *(("RPUSH", f"out:{number}", "v" * 600_000) for number in range(100)))
        await_figure(node, "sent_bytes_total", "out", lambda count: count > 60_000_000)
        check(peak_memory_mib(bridge) < 50, f"the bridge has used {peak_memory_mib(bridge)} MiB")
        broker.publish("sensors/large", bytes(9 << 20))
        broker.publish("sensors/fits", bytes(7 << 20))
        eventually(lambda: ask(node, "STRLEN", "in:sensors/fits") == 7 << 20, "the message is stored")
        check_contains(bridge.notes(), "a message of sensors/large is dropped", "the report")


def scenario_few_permissions(lab):
    """a bridge whose users may use only its topics and keys works, and says what it cannot do"""
    node, rules = lab.node("a"), lab.path / "acl"
    rules.write_text("topic readwrite sensors/#\ntopic readwrite alerts/#\ntopic write prices/#\n")
    (lab.path / "password").write_text("secret")
    run_all(node, "ACL SETUSER bridge on >secret ~in:* +set +del +xadd")
    with Broker(lab, "allow_anonymous true", f"acl_file {rules}") as broker:
        broker.publish("sensors/old", b"1", "-r")
        with Service(lab, "-n", addresses(node), "--user", "bridge", "--password-file", lab.path / "password", "mqtt",
                     "--broker", broker.address, *INBOUND) as bridge:  # fmt: skip
            for note in "cannot keep its state", "cannot tell if this broker drops messages", "subscribed":
                bridge.await_note(note)
            bridge.kill()
            send_alerts(broker, numbered(0, 3))
            bridge.start()
            await_alerts(node, numbered(0, 3))
            check_equal(ask(node, "GET", "in:sensors/old"), b"1", "the retained message")
        run_all(node, "SET out:tea 1")
        with broker.bridge(node, *OUTBOUND) as bridge:
            bridge.await_note("Let it read prices/#")


def scenario_shards(lab):
    """the bridge stores and publishes the keys of all shards"""
    cluster, numbers = ShardedCluster(lab), range(50)
    with Broker(lab) as broker, broker.bridge(cluster.shards[0].nodes[0], *INBOUND, *OUTBOUND) as bridge:
        bridge.await_note("subscribed")
        broker.publish_all([(f"sensors/{number}", b"1") for number in numbers], retain=True)
        for number in numbers:
            cluster.ask("SET", f"out:{number}", "1", "EX", "1000")
        eventually(lambda: all(cluster.ask("GET", f"in:sensors/{number}") == b"1" for number in numbers), "the messages are stored")
        broker.await_retained({f"prices/{number}": "1" for number in numbers})
