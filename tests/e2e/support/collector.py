"""A collector of OpenTelemetry that keeps the spans it gets by OTLP over HTTP, in JSON."""

import http.server
import json
import ssl
import threading
import time

from harness import eventually


class Span:
    """A span with its ids in hexadecimal, its attributes as a dictionary, and the name of the node that recorded it."""

    def __init__(self, node, fields):
        self.node = node
        self.trace, self.id, self.parent = fields["traceId"], fields["spanId"], fields.get("parentSpanId", "")
        self.name, self.kind = fields["name"], fields["kind"]
        self.begin, self.end = fields["startTimeUnixNano"], fields["endTimeUnixNano"]
        self.attributes = texts(fields.get("attributes", []))
        self.failed = fields.get("status", {}).get("code") == 2

    def __repr__(self):
        return f"{self.name} of {self.node} ({self.id} below {self.parent or 'nothing'}, {self.attributes})"


def texts(attributes):
    found = {one["key"]: one["value"]["stringValue"] for one in attributes}
    assert len(found) == len(attributes), f"keys of attributes must differ: {attributes}"
    return found


class Collector:
    """Listens on the loopback. `delay` seconds pass before each answer, and `status` is its code. With a directory that has
    tls.crt and tls.key it speaks TLS."""

    def __init__(self, port=0, certificate=None):
        self.spans, self.requests, self.delay, self.status = [], 0, 0, 200
        self.most_bytes = float("inf")
        self.lock = threading.Lock()
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"  # keeps connections open

            def do_POST(self):  # noqa: N802: the name is that of the module http.server
                body = self.rfile.read(int(self.headers["Content-Length"]))
                time.sleep(collector.delay)
                status = collector.take(self.path, self.headers["Content-Type"], body)
                answer = b"{}"
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
        self.server.daemon_threads = True
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate / "tls.crt", certificate / "tls.key")
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server.server_port}"
        self.thread = threading.Thread(target=self.server.serve_forever, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()

    def take(self, path, kind, body):
        with self.lock:
            self.requests += 1
            if path != "/v1/traces" or kind != "application/json":
                return 404
            if len(body) > self.most_bytes:
                return 413
            if self.status == 200:
                for resource in json.loads(body)["resourceSpans"]:
                    node = texts(resource["resource"]["attributes"])["service.instance.id"]
                    self.spans += [Span(node, span) for scope in resource["scopeSpans"] for span in scope["spans"]]
            return self.status

    def of_trace(self, trace, count):
        """The spans of this trace, once there are so many."""

        def found():
            with self.lock:
                return [span for span in self.spans if span.trace == trace]

        eventually(lambda: len(found()) >= count, f"{count} spans of the trace {trace}; there are {found()}")
        return found()
