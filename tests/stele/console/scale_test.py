"""Times the console's calls on a large store: scale_test.py --server STELED [--keys 10000000]."""

import argparse
import pathlib
import statistics
import time

from browser import Browser, missing_programs
from console_case import ConsoleCase, b64, main
from etcdctl_cluster import IS_BENCHMARK

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--server", required=True)
parser.add_argument("--keys", type=int, default=1_000_000)
KEYS = parser.parse_args().keys
LIMIT_MS = 200 if KEYS <= 1_000_000 else 400
BATCH = 10_000
REPEATS = 9
WINDOW_S = 15 if IS_BENCHMARK else 1


def key_of(number):
    """Half of the keys are in one folder, and the others in 250 folders."""
    if number < KEYS // 2:
        return f"/flat/{number:08}"
    return f"/tree/{(number - KEYS // 2) * 500 // KEYS:03}/{number:08}"


class ScaleTest(ConsoleCase):
    def test_the_console_is_quick_and_cheap(self):
        edited = key_of(KEYS // 4)
        for first in range(0, KEYS, BATCH):
            self.put_all((key_of(i), f"value {i}") for i in range(first, min(first + BATCH, KEYS)))
            self.put(edited, f"edit {first}")
        self.start_console()
        self.api("revision")
        self.eventually(lambda: self.server_share(2) < 0.02)  # background work after the fill
        self.check_times(edited)
        with self.subTest("the cost of open pages"):
            self.check_cost(edited)

    def check_times(self, edited):
        print(f"\n{KEYS} keys; first, median and slowest of {REPEATS} calls in ms")
        for label, name, field, request in [
                ("the top folder", "folder", "entries", {"prefix": b64("/")}),
                ("a folder of half the keys", "folder", "entries", {"prefix": b64("/flat/")}),
                ("a folder of 250 folders", "folder", "entries", {"prefix": b64("/tree/")}),
                ("the last key, by its name", "lookup", "keys", {"text": b64(key_of(KEYS - 1))}),
                ("a key's history", "history", "changes", {"key": b64(edited)}),
                ("a folder's changes", "history", "changes",
                 {"key": b64("/tree/"), "is_prefix": True})]:
            with self.subTest(label):
                times = []
                for _ in range(REPEATS):
                    start = time.monotonic()
                    answer = self.api(name, **request)
                    times.append(1000 * (time.monotonic() - start))
                    self.assertTrue(answer[field])
                median = statistics.median(times)
                print(f"{label:28}{times[0]:8.1f}{median:8.1f}{max(times):8.1f}", flush=True)
                if IS_BENCHMARK:
                    self.assertLess(median, LIMIT_MS)

    def server_share(self, seconds, written=None):
        """The server's share of one CPU, while the key `written` changes five times a second."""
        def cpu_ns():
            threads = pathlib.Path(f"/proc/{self.cluster[0].process.pid}/task")
            return sum(int(path.read_text().split()[0]) for path in threads.glob("*/schedstat"))

        start, before = time.monotonic_ns(), cpu_ns()
        for i in range(5 * seconds):
            if written:
                self.put(written, f"tick {i}")
            time.sleep(0.2)
        return (cpu_ns() - before) / (time.monotonic_ns() - start)

    def check_cost(self, edited):
        if missing_programs():
            self.skipTest("install chromium and chromium-driver")
        browser = Browser(str(self.directory))
        self.addCleanup(browser.close)
        closed = self.server_share(WINDOW_S, edited)
        print(f"the server's share of one CPU\n{'no page':28}{closed:8.2%}")
        for label, fragment, selector in [("the overview", f"token={self.token}", ".verdict"),
                                          ("a key", f"/keys?key={edited}", ".change"),
                                          ("250 folders", "/keys?folder=/tree/", ".change a.mono")]:
            browser.open("about:blank")
            browser.open(f"{self.url}#{fragment}")
            browser.wait_for(selector)
            share = self.server_share(WINDOW_S, edited)
            print(f"{label:28}{share:8.2%}", flush=True)
            if IS_BENCHMARK:
                self.assertLess(share - closed, 0.03, label)


if __name__ == "__main__":
    main()
