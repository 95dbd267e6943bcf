"""The folders of src/ include each other only in the order in which CMake lists them."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[1]
# Several of these form one library, so CMake does not list them all.
STORAGE = ["wal", "engine", "auth", "mvcc", "tables", "state_machine", "etcd", "backup", "member"]


def subdirectories(folder):
    text = (ROOT / folder / "CMakeLists.txt").read_text()
    return [f"{folder}/{name}/" for name in re.findall(r"add_subdirectory\((\w+)\)", text)]


def features():
    text = (ROOT / "src/features/CMakeLists.txt").read_text()
    return [f"src/features/{name}/" for name in re.search(r"set\(features (.*)\)", text)[1].split()]


def folder_order():
    nested = {"src/base/": ["src/base/", *subdirectories("src/base")],
              "src/storage/": ["src/storage/", *(f"src/storage/{name}/" for name in STORAGE)],
              "src/server/": [*subdirectories("src/server"), "src/server/main.cc"],
              "src/features/": [*features(), "src/features/features.cc"],
              "src/command/": ["src/command/", *subdirectories("src/command")],
              "src/fleet/": subdirectories("src/fleet"),
              "src/stele/": [*subdirectories("src/stele"), "src/stele/extensions.",
                             "src/stele/main.cc"]}
    return [part for folder in subdirectories("src") for part in nested.get(folder, [folder])]


# What the order alone does not express. The first pattern that matches the start of a file's path
# below src/ gives the pattern for all that it may include.
BASE = "base/[^/]+$"
COMMANDS = f"command/[^/]+$|client/|base/(pki|status|text)/|{BASE}"
# A feature knows its member only by member.h.
KERNEL = "(?!base/http/|server/node/|server/member/cluster_member)(raft|base|storage|server)/"
ALLOWED = {
    "base/text/": "base/text/",
    "base/status/": f"base/(status|text)/|{BASE}",
    "base/pki/": f"base/(pki|text)/|{BASE}",
    "base/http/": f"base/http/|{BASE}",
    "base/curl/": "base/curl/",
    "storage/state_machine/apply_access": f"storage/|raft/|base/pki/|{BASE}",
    "storage/(?!member/)": f"storage/|raft/|{BASE}",
    "storage/|server/": "(?!base/(http|curl)/)",
    "features/backup/archive/": "features/backup/archive/|storage/|raft/|base/(?!http/)",
    "features/pods/": f"features/(pods|backup)/|{KERNEL}",
    "features/follow/": f"features/(follow|backup/archive)/|{KERNEL}",
    **{folder[4:]: f"{folder[4:]}|{KERNEL}" for folder in features()
       if folder not in ("src/features/pods/", "src/features/follow/")},
    "features/": r"features/\w+/feature\.h",
    "client/": f"client/|{BASE}",
    "command/.*/": f"command/|base/curl/|{COMMANDS}",
    "command/": COMMANDS,
    "fleet/": "fleet/|command/|client/|base/|raft/check.h",
    "stele/values/": "stele/values/|base/text/",
    "stele/etcd/http_get": f"stele/|base/curl/|{COMMANDS}",
    "stele/(config|status|etcd)/": f"stele/|{COMMANDS}",
    "stele/offline/": f"stele/offline/|storage/|features/backup/archive/|{COMMANDS}",
    "stele/backup/": f"stele/|storage/(?!member/)|features/backup/archive/|{COMMANDS}",
    "stele/fleet/": f"stele/|fleet/|command/|base/http/|{COMMANDS}",
    "stele/": f"stele/|command/|base/http/|raft/check.h|{COMMANDS}",
}


def is_forbidden(path, included):
    allowed = next((each for files, each in ALLOWED.items() if re.match(f"src/({files})", path)),
                   "")
    return not re.match(f"src/({allowed})", included)


def violations(sources):
    """`sources` maps paths to their text. Returns a line for each include that is not allowed."""
    order = folder_order()

    def rank(path):
        return max((i for i, folder in enumerate(order) if path.startswith(folder)), default=None)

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


def kernel_files():
    """What steled needs without any feature: these folders, and all that they include. A header
    brings the source file of its name."""
    whole = ["raft", "server", *(f"storage/{name}" for name in STORAGE[:STORAGE.index("etcd")])]
    waiting = [path for folder in whole for path in (ROOT / "src" / folder).rglob("*")
               if path.suffix in (".h", ".cc")]
    found = set()
    while waiting:
        if (path := waiting.pop()) not in found and path.exists():
            found.add(path)
            included = re.findall(r'^#include "(src/.*)"', path.read_text(), re.M)
            waiting += [path.with_suffix(".cc"), *(ROOT / name for name in included)]
    return found


class LayoutTest(unittest.TestCase):
    def test_includes_point_one_way(self):
        sources = {str(path.relative_to(ROOT)): path.read_text()
                   for path in (ROOT / "src").rglob("*") if path.suffix in (".h", ".cc")}
        self.assertIn("src/server/main.cc", sources)
        self.assertEqual(violations(sources), [])

    def test_the_kernel_stays_small(self):
        files = kernel_files()
        self.assertIn(ROOT / "src/storage/member/data_dir.cc", files)
        self.assertLessEqual(sum(path.read_text().count("\n") for path in files), 85_000)

    def test_every_folder_of_storage_has_a_place(self):
        folders = [path.name for path in (ROOT / "src/storage").iterdir() if path.is_dir()]
        self.assertCountEqual(folders, STORAGE)

    def test_no_python_test_forks_beside_grpc(self):
        """preexec_fn makes subprocess call fork(); dying_with_parent says what goes wrong then."""
        texts = {path: path.read_text() for path in ROOT.glob("tests/*/**/*.py")}
        self.assertIn(ROOT / "tests/process/harness/python/members.py", texts)
        # The tests of the fleet lab do not load gRPC.
        self.assertEqual([path.name for path, text in texts.items()
                          if re.search(r"preexec_fn=(?!fleet_lab)", text)], [])

    def test_violations_are_found(self):
        for path, included in [("src/server/api/kv.cc", "src/server/node/node.h"),
                               ("src/server/node/node.cc", "src/features/pki/feature.h"),
                               ("src/features/spares/spares.cc", "src/features/pki/rotation.h"),
                               ("src/features/pki/feature.cc", "src/server/node/security.h"),
                               ("src/stele/backup/verify.cc", "src/features/backup/archiver.h"),
                               ("src/raft/core.cc", "src/storage/wal/log_store.h"),
                               ("src/client/client.cc", "src/server/rpc/call.h"),
                               ("src/fleet/model/job.cc", "src/storage/wal/log_store.h"),
                               ("src/fleet/model/job.cc", "src/fleet/store/fleet_state.h"),
                               ("src/stele/delivery/feed.cc", "src/fleet/model/job.h"),
                               ("src/stele/console/api.cc", "src/stele/fleet/commands.h"),
                               ("src/base/http/server.cc", "src/client/client.h"),
                               ("src/client/client.cc", "src/storage/wal/log_store.h"),
                               ("src/stele/offline/snapshot_file.cc", "src/server/rpc/call.h"),
                               ("src/stele/main.cc", "src/server/rpc/call.h"),
                               ("src/stele/etcd/commands_kv.cc", "src/storage/member/data_dir.h"),
                               ("src/stele/config/point.cc", "src/fleet/model/text.h"),
                               ("src/stele/config/point.cc", "src/stele/fleet/commands.h"),
                               ("src/stele/status/survey.cc", "src/fleet/model/text.h"),
                               ("src/storage/mvcc/range.cc", "src/storage/tables/lease_table.h"),
                               ("src/storage/sha256.cc", "src/storage/wal/crc32c.h"),
                               ("src/server/loose.cc", "src/raft/types.h")]:
            self.assertEqual(len(violations({path: f'#include "{included}"\n'})), 1, path)


if __name__ == "__main__":
    unittest.main()
