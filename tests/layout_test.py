"""The folders of src/ include each other only in the order in which CMake lists them."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[1]


def subdirectories(folder):
    text = (ROOT / folder / "CMakeLists.txt").read_text()
    return [f"{folder}/{name}/" for name in re.findall(r"add_subdirectory\((\w+)\)", text)]


def folder_order():
    nested = {"src/server/": [*subdirectories("src/server"), "src/server/main.cc"],
              "src/fleet/": subdirectories("src/fleet"),
              "src/stele/": [*subdirectories("src/stele"), "src/stele/extensions.",
                             "src/stele/main.cc"]}
    return [part for folder in subdirectories("src") for part in nested.get(folder, [folder])]


# What the order alone does not express: the first line that fits a file lists all it may include.
COMMANDS = ("src/command/", "src/client/", "src/pki/", "src/status/", "src/text/", "src/base/")
SHARED_WITH_FLEET = ("src/system/", "src/checks/", "src/records/", "src/discovery/")
ALLOWED = {
    "src/text/": ("src/text/",),
    "src/status/": ("src/status/", "src/text/", "src/base/"),
    "src/pki/": ("src/pki/", "src/text/", "src/base/"),
    "src/client/": ("src/client/", "src/base/"),
    "src/command/": COMMANDS,
    "src/http/": ("src/http/", "src/base/"),
    "src/curl/": ("src/curl/",),
    **{folder: (*SHARED_WITH_FLEET, "src/curl/", *COMMANDS) for folder in SHARED_WITH_FLEET},
    "src/fleet/": ("src/fleet/", "src/curl/", "src/http/", *SHARED_WITH_FLEET, *COMMANDS),
    "src/stele/values/": ("src/stele/values/", "src/text/"),
    "src/stele/history/": ("src/stele/", *COMMANDS),
    "src/stele/status/": ("src/stele/", *COMMANDS),
    "src/stele/offline/": ("src/stele/offline/", "src/archive/", "src/member/", "src/storage/",
                           *COMMANDS),
    "src/stele/backup/": ("src/stele/", "src/archive/", "src/storage/", *COMMANDS),
    "src/stele/etcd/": ("src/stele/", *COMMANDS),
    "src/stele/fleet/": ("src/stele/", "src/fleet/", "src/http/", *SHARED_WITH_FLEET, *COMMANDS),
    "src/stele/": ("src/stele/", "src/http/", *SHARED_WITH_FLEET, *COMMANDS),
}


def is_forbidden(path, included):
    allowed = next((each for folder, each in ALLOWED.items() if path.startswith(folder)), ("",))
    return not included.startswith(allowed)


def violations(sources):
    """`sources` maps paths to their text. Returns a line for each include that is not allowed."""
    order = folder_order()

    def rank(path):
        return next((i for i, folder in enumerate(order) if path.startswith(folder)), None)

    found = []
    for path, text in sources.items():
        if rank(path) is None:
            found.append(f"{path} is in no listed folder")
            continue
        for included in re.findall(r'^#include "((?:src|tests|bench)/.*)"', text, re.M):
            is_later = rank(included) is None or rank(included) > rank(path)
            if is_later or is_forbidden(path, included):
                found.append(f"{path} includes {included}")
    return found


class LayoutTest(unittest.TestCase):
    def test_includes_point_one_way(self):
        sources = {str(path.relative_to(ROOT)): path.read_text()
                   for path in (ROOT / "src").rglob("*") if path.suffix in (".h", ".cc")}
        self.assertIn("src/server/main.cc", sources)
        self.assertEqual(violations(sources), [])

    def test_no_python_test_forks_beside_grpc(self):
        """preexec_fn makes subprocess call fork(); dying_with_parent says what goes wrong then."""
        texts = {path: path.read_text() for path in ROOT.glob("tests/*/**/*.py")}
        self.assertIn(ROOT / "tests/process/harness/python/members.py", texts)
        # The tests of the fleet lab do not load gRPC.
        self.assertEqual([path.name for path, text in texts.items()
                          if re.search(r"preexec_fn=(?!fleet_lab)", text)], [])

    def test_violations_are_found(self):
        for path, included in [("src/server/api/kv.cc", "src/server/node/node.h"),
                               ("src/raft/core.cc", "src/storage/log_store.h"),
                               ("src/client/client.cc", "src/server/rpc/call.h"),
                               ("src/fleet/model/job.cc", "src/storage/log_store.h"),
                               ("src/fleet/model/job.cc", "src/fleet/store/fleet_state.h"),
                               ("src/stele/delivery/feed.cc", "src/fleet/model/job.h"),
                               ("src/stele/console/api.cc", "src/stele/fleet/commands.h"),
                               ("src/http/server.cc", "src/client/client.h"),
                               ("src/client/client.cc", "src/storage/log_store.h"),
                               ("src/stele/offline/snapshot_file.cc", "src/server/rpc/call.h"),
                               ("src/stele/main.cc", "src/server/rpc/call.h"),
                               ("src/stele/etcd/commands_kv.cc", "src/member/data_dir.h"),
                               ("src/stele/history/point.cc", "src/fleet/model/text.h"),
                               ("src/stele/history/point.cc", "src/stele/fleet/commands.h"),
                               ("src/stele/status/survey.cc", "src/fleet/model/text.h"),
                               ("src/server/loose.cc", "src/raft/types.h")]:
            self.assertEqual(len(violations({path: f'#include "{included}"\n'})), 1, path)


if __name__ == "__main__":
    unittest.main()
