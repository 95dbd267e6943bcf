"""A test case with a console and a browser."""

import os
import pathlib
import tempfile

from browser import Browser
from console_case import ConsoleCase

COMMIT = "#commit:enabled"


class BrowserCase(ConsoleCase):
    @classmethod
    def setUpClass(cls):
        temporary = tempfile.TemporaryDirectory(prefix="stele-browser-")
        cls.addClassCleanup(temporary.cleanup)
        cls.browser = Browser(temporary.name)
        cls.addClassCleanup(cls.browser.close)

    def tearDown(self):
        self.browser.open("about:blank")
        self.assertEqual(self.browser.script_errors(), [])

    def visit(self, route, *flags):
        """Starts a console, opens its URL, and then goes to the route."""
        self.start_console(*flags)
        self.browser.open(f"{self.url}#token={self.token}")
        self.browser.wait_for(".verdict")
        self.go(route)

    def go(self, route):
        self.browser.open(f"{self.url}#/{route}")

    def snap(self, name):
        if directory := os.environ.get("STELE_SCREENSHOTS"):
            for theme in ("dark", "light"):
                self.browser.run("document.documentElement.dataset.theme = arguments[0]", theme)
                path = pathlib.Path(directory, f"{name}-{theme}.png")
                path.write_bytes(self.browser.screenshot())
