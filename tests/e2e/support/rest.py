"""Nodes with the port --rest, and a client that shows HTTP as it is on the wire."""

import collections
import json

from harness import PATIENCE, check_equal, count_up, eventually, free_address
from resp_client import OK, Connection

TOKEN = "app:secret"
Response = collections.namedtuple("Response", "status headers json")


def redis(node, *words):
    """The reply to one command at the Redis port."""
    connection = Connection(node.doors["resp"], 2)
    try:
        return connection.ask(*(word if isinstance(word, bytes) else str(word).encode() for word in words))
    finally:
        connection.close()


def add_user(node, name, rules):
    check_equal(redis(node, "ACL", "SETUSER", name, "on", *rules.split()), OK, f"the user {name}")


def rest_cluster(lab, names, *flags, users="app"):
    """Connected nodes that know the user of TOKEN."""
    nodes = []
    for name in names:
        node = lab.prepare(name, *(["--rest-users", users] if users else []), *flags, join=nodes[:1])
        node.doors["rest"] = free_address()
        nodes.append(node.start())
    for node in nodes:
        eventually(lambda n=node: n.is_ready() and count_up(n) == len(nodes) - 1, f"{node.name} sees all others")
    add_user(nodes[0], "app", ">secret ~* &* +@all")
    nodes[0].wait_converged()
    return nodes


def url_of(node):
    return f"http://{node.doors['rest']}"


def request_bytes(path, body=None, token=TOKEN, method=None, **headers):
    """A body that is not bytes is sent as JSON. An underscore in the name of a header stands for a dash."""
    data = b"" if body is None else body if isinstance(body, bytes) else json.dumps(body).encode()
    fields = {"Host": "node", "Content_Length": len(data), **({"Authorization": f"Bearer {token}"} if token else {}), **headers}
    lines = "".join(f"{name.replace('_', '-')}: {value}\r\n" for name, value in fields.items())
    return f"{method or ('GET' if body is None else 'POST')} {path} HTTP/1.1\r\n{lines}\r\n".encode() + data


class Http:
    """One connection, which is never opened again."""

    def __init__(self, node, context=None):
        self.socket = node.connect("rest", PATIENCE)
        if context:
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def send(self, *request, **options):
        self.socket.sendall(request_bytes(*request, **options))

    def read(self):
        status = int(self.input.readline().split()[1])
        headers = {}
        while line := self.input.readline().decode().strip():
            name, value = line.split(": ", 1)
            headers[name.lower()] = value
        return Response(status, headers, json.loads(self.input.read(int(headers.get("content-length", 0))) or "null"))

    def ask(self, *request, **options):
        self.send(*request, **options)
        return self.read()

    def result(self, *command, **options):
        response = self.ask("/", command, **options)
        check_equal(response.status, 200, f"the status of {command[0]} with {response.json}")
        return response.json["result"]

    def event(self):
        """The fields of the next server-sent event that has data; None at the end of the stream."""
        fields = {}
        while line := self.input.readline().decode():
            if line != "\n":
                name, _, value = line.removesuffix("\n").partition(": ")
                check_equal(fields.get(name), None, f"a second {name} in one event")
                fields[name] = value
            elif "data" in fields:
                return fields
            else:
                fields = {}
        return None


def ask(node, *request, **options):
    with Http(node) as http:
        return http.ask(*request, **options)


def check_refusal(response, status, start, what):
    check_equal((response.status, response.json.get("error", "")[: len(start)]), (status, start), f"{what}: {response.json}")
