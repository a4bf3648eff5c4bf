"""kvctl mqtt between a node and Debian's mosquitto."""

import signal
import subprocess
import time

from certificates import Authority
from failover_scenarios import connects
from feeds import Service, addresses, run_all
from harness import PATIENCE, check, check_contains, check_equal, eventually, free_address, freeze, need_program
from shards import ask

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

    def bridge(self, node, *options):
        return Service(self.lab, "-n", addresses(node), "mqtt", "--broker", self.address, *options)

    def publish(self, topic, payload, *more):
        subprocess.run(["mosquitto_pub", "-h", self.host, "-p", self.port, "-q", "1", "-t", topic, *(["-s"] if payload else ["-n"]), *more],
                       input=payload, check=True, timeout=PATIENCE)  # fmt: skip

    def await_retained(self, expected):
        def retained():
            done = subprocess.run(["mosquitto_sub", "-h", self.host, "-p", self.port, "-t", "prices/#", "-v", "--retained-only", "-W", "1"],
                                  capture_output=True, text=True, timeout=PATIENCE)  # fmt: skip
            return dict(line.split(" ", 1) for line in done.stdout.splitlines())

        eventually(lambda: retained() == expected, f"the broker retains {expected}")


def alerts(node):
    return [fields[1] for _, fields in ask(node, "XRANGE", "in:alerts/door", "-", "+")]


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
            check_equal(run_all(node, "MGET in:sensors/old in:sensors/a/b", "DBSIZE"), [[b"retained", b"\x00\xff"], 4], "keys")
            check_contains(bridge.notes(), "a message of alerts/text is dropped", "the report")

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
            run_all(node, "DEL out:tea", "HSET out:h y 2")
            expected |= {"prices/h": '{"x":"1","y":"2"}'}
            del expected["prices/tea"]
            broker.await_retained(expected)
            bridge.kill()
            run_all(node, "DEL out:a+b#")
            del expected["prices/a%2bb%23"]
            bridge.start()
            broker.await_retained(expected)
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
            run_all(node, "FLUSHALL")
            broker.await_retained({})
            check("trying again" not in bridge.notes(), "the bridge has lost its connection")


def scenario_no_loops(lab):
    """a bridge does not store what it publishes, and a loop through a second bridge ends"""
    node = lab.node("a")
    check_contains(node.fails(2, "mqtt", "--keys", "#", "--key-prefix", "out:x", *OUTBOUND), "overlap", "one prefix for both directions")
    check_contains(node.fails(2, "mqtt", "--keys", "a/#/b"), "topic filters", "a wrong filter")
    check_contains(node.fails(2, "mqtt", "--keys", "+/fire", "--streams", "alerts/#"), "twice", "filters that overlap")
    with Broker(lab) as broker, broker.bridge(node, "--keys", "#", "--key-prefix", "in:", "--publish", "out:prices/", "--topic-prefix",
                                              "prices/") as first:  # fmt: skip
        with broker.bridge(node, "--client-id", "second", "--keys", "prices/#", "--key-prefix", "out:") as second:
            for bridge in first, second:
                bridge.await_note("subscribed")
            run_all(node, "SET out:prices/tea 3")
            broker.await_retained({"prices/tea": "3"})
            before = ask(node, "SESSION")
            time.sleep(1)
            check_equal((ask(node, "SESSION"), ask(node, "KEYS", "*")), (before, [b"out:prices/tea"]), "writes and keys")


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
