"""Headless Chromium, driven through chromedriver with the WebDriver protocol."""

import base64
import json
import os
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

from etcdctl_cluster import PATIENCE_S, dying_with_parent
from reserved_ports import free_ports
from waiting import eventually

ENTER, ESCAPE, LEFT, RIGHT, DOWN = "\ue007", "\ue00c", "\ue012", "\ue014", "\ue015"
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--disable-dev-shm-usage", "--hide-scrollbars",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]


def missing_programs():
    return [name for name in ("chromium", "chromedriver") if shutil.which(name) is None]


class BrowserError(Exception):
    pass


class Browser:
    def __init__(self, directory):
        port = free_ports(1)[0]
        self.url = f"http://127.0.0.1:{port}"
        self.driver = subprocess.Popen(
            dying_with_parent(["chromedriver", f"--port={port}"]), stdout=subprocess.DEVNULL,
            start_new_session=True, env={**os.environ, "TMPDIR": directory})
        # Chromium's sandbox does not start as root.
        flags = FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else [])
        try:
            self._retry(lambda: self._send("GET", "/status"))
            session = self._send("POST", "/session", capabilities={"alwaysMatch": {
                "goog:loggingPrefs": {"browser": "SEVERE"},
                "goog:chromeOptions": {"binary": shutil.which("chromium"), "args": flags}}})
            self.url += f"/session/{session['sessionId']}"
            self.set_width(1280)
        except BaseException:
            self._kill()
            raise

    def close(self):
        try:
            self._send("DELETE", "")
        finally:
            self._kill()

    def _kill(self):
        os.killpg(self.driver.pid, signal.SIGKILL)
        self.driver.wait()

    def _send(self, method, path, **body):
        request = urllib.request.Request(
            self.url + path, json.dumps(body).encode() if method == "POST" else None, method=method)
        try:
            with urllib.request.urlopen(request, timeout=4 * PATIENCE_S) as response:
                return json.load(response)["value"]
        except urllib.error.HTTPError as error:
            raise BrowserError(json.load(error)["value"]["message"]) from None

    def _devtools(self, command, **params):
        self._send("POST", "/goog/cdp/execute", cmd=command, params=params)

    @staticmethod
    def _retry(attempt):
        errors = []

        def results():
            try:
                return [attempt()]
            except (BrowserError, urllib.error.URLError) as error:
                errors.append(error)
                return []
        return eventually(results, errors.pop, 2 * PATIENCE_S, 0.2)[0]

    def set_width(self, width):
        self._devtools("Emulation.setDeviceMetricsOverride", width=width, height=800,
                       deviceScaleFactor=1, mobile=False)

    def set_time_zone(self, name):
        """An empty name gives the system's zone."""
        self._devtools("Emulation.setTimezoneOverride", timezoneId=name)

    def open(self, url):
        self._send("POST", "/url", url=url)

    def run(self, script, *arguments):
        return self._send("POST", "/execute/sync", script=script, args=arguments)

    def texts(self, selector):
        return self.run("return Array.from(document.querySelectorAll(arguments[0]),"
                        " (element) => element.textContent)", selector)

    def wait_for(self, selector, text=""):
        """Waits for an element that contains the text, and returns its path."""
        def find():
            element = self.run("return Array.from(document.querySelectorAll(arguments[0])).find("
                               "(each) => each.textContent.includes(arguments[1]))", selector, text)
            if element is None:
                raise BrowserError(f"no {selector} with {text!r} in {self.texts('body')}")
            return f"/element/{next(iter(element.values()))}"
        return self._retry(find)

    def click(self, selector, text=""):
        """Tries again if a refresh replaces the element."""
        self._retry(lambda: self._send("POST", self.wait_for(selector, text) + "/click"))

    def fill(self, selector, text):
        path = self.wait_for(selector)
        self._send("POST", path + "/clear")
        self._send("POST", path + "/value", text=text)

    def press(self, *keys):
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self._send("POST", "/actions", actions=[{"type": "key", "id": "k", "actions": actions}])

    def script_errors(self):
        """Exceptions and violations of the policy since the last call."""
        return [entry["message"] for entry in self._send("POST", "/se/log", type="browser")
                if entry.get("source") != "network"]

    def screenshot(self):
        return base64.b64decode(self._send("GET", "/screenshot"))
