"""A headless Chromium, driven through the WebDriver protocol of chromedriver. It resolves no name, so it stays on the loopback."""

import base64
import contextlib
import json
import subprocess
import urllib.request

from harness import Failed, eventually, free_address, need_program

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # WebDriver's name for a reference to an element
ENTER = "\ue007"
TAB = "\ue004"


class Browser:
    def __init__(self, width=1200, height=1000):
        need_program("chromium", "chromium")
        need_program("chromedriver", "chromium-driver")
        self.address = free_address()
        self.driver = subprocess.Popen(["chromedriver", f"--port={self.address.rsplit(':', 1)[1]}"],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        arguments = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
                     "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1", f"--window-size={width},{height}"]
        capabilities = {"browserName": "chrome", "goog:chromeOptions": {"args": arguments}, "goog:loggingPrefs": {"browser": "ALL"}}
        eventually(self._answers, "chromedriver answers")
        self.session = ""
        self.session = self._ask("/session", {"capabilities": {"alwaysMatch": capabilities}})["sessionId"]

    def _answers(self):
        with contextlib.suppress(OSError):
            return self._request("GET", "/status")["value"]["ready"]

    def _request(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.address}{path}", data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as answer:
                return json.loads(answer.read())
        except urllib.error.HTTPError as refusal:
            raise Failed(f"{path}: {refusal.read().decode()[:500]}") from None

    def _ask(self, path, body):
        prefix = f"/session/{self.session}" if self.session else ""
        return self._request("POST", prefix + path, body)["value"]

    def open(self, url):
        self._ask("/url", {"url": url})

    def run(self, script, *arguments):
        """The value that the JavaScript returns."""
        return self._ask("/execute/sync", {"script": script, "args": list(arguments)})

    def text(self, selector):
        """The visible text of an element."""
        return self.run("return document.querySelector(arguments[0]).innerText", selector)

    def press(self, keys):
        """Types into the element that has the focus."""
        focus = self._request("GET", f"/session/{self.session}/element/active")["value"][ELEMENT]
        self._ask(f"/element/{focus}/value", {"text": keys})

    def appearance(self, *, dark=False, width=None, height=1000):
        """Asks for dark colours, or gives the window the size of a phone."""
        self._ask("/goog/cdp/execute", {"cmd": "Emulation.setEmulatedMedia", "params": {
            "features": [{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]}})
        if width:
            self._ask("/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride", "params": {
                "width": width, "height": height, "deviceScaleFactor": 1, "mobile": True}})

    def picture(self, path):
        shot = self._ask("/goog/cdp/execute", {"cmd": "Page.captureScreenshot", "params": {"captureBeyondViewport": True}})
        path.write_bytes(base64.b64decode(shot["data"]))

    def complaints(self):
        """Errors and warnings of the page's console."""
        return [line["message"] for line in self._ask("/se/log", {"type": "browser"}) if line["level"] in ("SEVERE", "WARNING")]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(Exception):
            self._request("DELETE", f"/session/{self.session}")
        self.driver.terminate()
        self.driver.wait(60)
