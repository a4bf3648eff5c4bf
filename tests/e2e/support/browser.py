"""A headless Chromium, driven through the WebDriver protocol of chromedriver. It resolves no name, so it stays on the loopback."""

import base64
import concurrent.futures
import contextlib
import ctypes
import functools
import json
import os
import pathlib
import subprocess
import urllib.request

from harness import Failed, eventually, free_address, need_program
from packet_network import CLONE_NEWNET

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # WebDriver's name for a reference to an element
ENTER = "\ue007"
TAB = "\ue004"


def in_own_network(scenario):
    """For a scenario with a browser. Chromium aborts its requests when any address of its network namespace changes, and other
    scenarios add and remove interfaces. A user who cannot make a namespace cannot run those either."""

    def run_isolated(lab):
        if ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0:  # moves this thread, and the processes that it starts
            need_program("ip", "iproute2")
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return scenario(lab)

    @functools.wraps(scenario)
    def run_in_new_thread(lab):
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            return thread.submit(run_isolated, lab).result()

    return run_in_new_thread


def import_certificates(home, directory, with_own=True):
    """Does for a browser in this home what a person does with the files of `kvctl cert sign --browser`."""
    need_program("pk12util", "libnss3-tools")
    (home / ".pki" / "nssdb").mkdir(parents=True)
    store = ["-d", f"sql:{home}/.pki/nssdb"]
    steps = [["certutil", "-N", "--empty-password"], ["certutil", "-A", "-n", "ca", "-t", "C,,", "-i", directory / "ca.crt"]]
    steps += [["pk12util", "-i", directory / "browser.p12", "-w", directory / "browser.password"]] if with_own else []
    for step in steps:
        subprocess.run([*step, *store], check=True, capture_output=True, timeout=60)
    return home


class Browser:
    """With a `home`, it has the certificates of that directory, and shows its own one without a question."""

    def __init__(self, width=1300, height=1000, home=None, flags=(), logs_network=False):
        need_program("chromium", "chromium")
        need_program("chromedriver", "chromium-driver")
        self.address = free_address()
        self.driver = subprocess.Popen(["chromedriver", f"--port={self.address.rsplit(':', 1)[1]}"],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                       env={**os.environ, "HOME": str(home)} if home else None)
        arguments = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
                     "--hide-scrollbars", "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1",
                     f"--window-size={width},{height}", *flags]
        any_certificate = {"https://127.0.0.1:*,*": {"setting": {"filters": [{}]}}}
        options = {"args": arguments, "prefs": {"profile.content_settings.exceptions.auto_select_certificate": any_certificate}}
        logs = {"browser": "ALL", **({"performance": "ALL"} if logs_network else {})}
        capabilities = {"browserName": "chrome", "goog:chromeOptions": options, "goog:loggingPrefs": logs}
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

    def reload(self):
        self._ask("/refresh", {})

    def run(self, script, *arguments):
        """The value that the JavaScript returns."""
        return self._ask("/execute/sync", {"script": script, "args": list(arguments)})

    def text(self, selector):
        """The visible text of an element."""
        return self.run("return document.querySelector(arguments[0]).innerText", selector)

    def shows(self, selector, part):
        """Waits for this part in the visible text of an element."""
        try:
            eventually(lambda: part in self.text(selector), f"{part!r} in {selector} of the page", step=0.2)
        except Failed as failure:
            raise Failed(f"{failure}; it has {self.text(selector)!r}, and the console {self.complaints()}") from None

    def rows(self, selector):
        """The texts of the cells of a table, row by row."""
        return self.run("""return [...document.querySelectorAll(arguments[0] + ' tbody tr')]
            .map((row) => [...row.cells].map((cell) => cell.innerText.trim()))""", selector)

    def click(self, selector):
        self.run("document.querySelector(arguments[0]).click()", selector)

    def press(self, keys):
        """Types into the element that has the focus."""
        focus = self._request("GET", f"/session/{self.session}/element/active")["value"][ELEMENT]
        self._ask(f"/element/{focus}/value", {"text": keys})

    def _devtools(self, command, **parameters):
        return self._ask("/goog/cdp/execute", {"cmd": command, "params": parameters})

    @contextlib.contextmanager
    def as_phone(self):
        """A window of 390 pixels, with dark colours."""
        self._devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark"}])
        self._devtools("Emulation.setDeviceMetricsOverride", width=390, height=800, deviceScaleFactor=1, mobile=False)
        yield
        self._devtools("Emulation.setEmulatedMedia", features=[])
        self._devtools("Emulation.clearDeviceMetricsOverride")

    def fits_window(self):
        return self.run("return document.documentElement.scrollWidth <= innerWidth")

    def save_screenshot(self, path, last=None):
        """Of the whole page, or down to the end of the element `last`."""
        size = self._devtools("Page.getLayoutMetrics")["cssContentSize"]
        if last:
            size["height"] = self.run("return document.querySelector(arguments[0]).getBoundingClientRect().bottom + scrollY + 12", last)
        shot = self._devtools("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        path.write_bytes(base64.b64decode(shot["data"]))

    def keep(self, name):
        """With STARLING_PICTURES=DIR, saves a screenshot there."""
        if "STARLING_PICTURES" in os.environ:
            self.save_screenshot(pathlib.Path(os.environ["STARLING_PICTURES"]) / f"{name}.png")

    def complaints(self):
        """Errors and warnings of the page's console."""
        return [line["message"] for line in self._ask("/se/log", {"type": "browser"}) if line["level"] in ("SEVERE", "WARNING")]

    def responses(self):
        """With `logs_network`: (URL, protocol) of each response since the last call."""
        events = [json.loads(line["message"])["message"] for line in self._ask("/se/log", {"type": "performance"})]
        received = [event["params"]["response"] for event in events if event["method"] == "Network.responseReceived"]
        return [(response["url"], response.get("protocol")) for response in received]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(Exception):
            self._request("DELETE", f"/session/{self.session}")
        self.driver.terminate()
        self.driver.wait(60)
