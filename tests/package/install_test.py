"""`cmake --install`, and other projects that use the client library.

usage: install_test.py BUILD_DIR [unittest arguments]
"""

import pathlib
import re
import shutil
import sys
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/process/harness/python"))

from members import Member, start_all  # noqa: E402
from round_trip import check_round_trip, run  # noqa: E402

TEST_LIBRARIES = ["GTest", "benchmark", "CLI11"]
SERVER_LIBRARIES = ["RocksDB", "spdlog", "yaml-cpp", "prometheus-cpp", "nlohmann_json"]


def without(libraries):
    return [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in libraries]


class InstalledCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        holder = tempfile.TemporaryDirectory(prefix="stele-install-")
        cls.addClassCleanup(holder.cleanup)
        cls.scratch = pathlib.Path(holder.name)
        cls.prefix = cls.scratch / "prefix"
        # The prefix is moved, so a file that records it is found out.
        for component in "server", "client", "library":
            run("cmake", "--install", BUILD, "--prefix", cls.scratch / "staging", "--component",
                component)
        (cls.scratch / "staging").rename(cls.prefix)

    def start_server(self):
        member = Member(self.prefix / "bin/steled", self.scratch, "data", [])
        self.addCleanup(member.end)
        start_all([member])
        return member.address


class FilesTest(InstalledCase):
    def test_programs(self):
        check_round_trip(self.prefix / "bin/stele", f"--endpoints={self.start_server()}",
                         "--command-timeout=60s", "--dial-timeout=60s", cwd=self.scratch)

    def test_programs_need_no_newer_libstdcxx_than_debians(self):
        for program in (self.prefix / "bin").iterdir():
            needs = run("readelf", "--dynamic", "--version-info", program)
            self.assertIn("libc.so.6", needs)
            if not re.search(r"lib[at]san", needs):
                self.assertNotRegex(needs, r"libstdc\+\+|RUNPATH|GCC_1[3-9]", program)

    def test_headers_include_only_installed_headers(self):
        include = self.prefix / "include/stele"
        included = {name for header in include.rglob("*.h") for name in re.findall(
            r'^#include "((?:src|proto)/.*)"', header.read_text(), re.M)}
        self.assertIn("src/client/client.h", included)
        self.assertEqual([name for name in included if not (include / "tree" / name).exists()], [])

    def test_one_version(self):
        version = re.match(r"stele \((.*?)\)", (SOURCE / "debian/changelog").read_text())[1]
        self.assertIn(f"steled Version: {version}\n", run(self.prefix / "bin/steled", "--version"))
        self.assertIn(f"stele version: {version}\n", run(self.prefix / "bin/stele", "version"))
        [package] = self.prefix.rglob("SteleConfigVersion.cmake")
        self.assertIn(f'set(PACKAGE_VERSION "{version}")', package.read_text())
        for name in "compose/compose.yaml", "kubernetes/statefulset.yaml":
            tags = re.findall(r"localhost/stele:([\w.]+)", (SOURCE / "contrib" / name).read_text())
            self.assertEqual(tags, [version], f"update the image's tag in contrib/{name}")


class ProjectsTest(InstalledCase):
    def check_consumer(self, name, *options, cmake="cmake"):
        project = shutil.copytree(SOURCE / "tests/package/consumer", self.scratch / name)
        run(cmake, "-B", "build", *without(TEST_LIBRARIES + SERVER_LIBRARIES), *options,
            cwd=project)
        run(cmake, "--build", "build", cwd=project, timeout=1200)
        endpoint = self.start_server()
        for program in "consumer", "consumer_with_old_names":
            self.assertEqual(run(project / "build" / program, endpoint), "watch hello\nget hello\n")
        return project / "build"

    def test_find_package(self):
        self.check_consumer("found", f"-DCMAKE_PREFIX_PATH={self.prefix}")

    def test_fetch_content_with_debians_tools(self):
        # A repository of the files as they are now, committed or not.
        repository = self.scratch / "stele.git"
        run("git", "init", "--bare", "--initial-branch=main", repository)
        git = ["git", f"--git-dir={repository}", f"--work-tree={SOURCE}", "-c", "user.name=Test",
               "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        run(*git, "add", "--all", cwd=SOURCE)
        run(*git, "commit", "--no-verify", "--message=Snapshot", cwd=SOURCE)
        build = self.check_consumer("fetched", f"-DSTELE_GIT_URL=file://{repository}",
                                    "-DCMAKE_CXX_COMPILER=/usr/bin/g++", cmake="/usr/bin/cmake")
        self.assertEqual(sorted(each.stem for each in build.rglob("libstele_*.a")),
                         ["libstele_base", "libstele_client", "libstele_grpc_stubs",
                          "libstele_proto"])

    def test_a_plain_build_is_optimised_and_needs_no_test_library(self):
        build = self.scratch / "plain"
        run("cmake", "-S", SOURCE, "-B", build, *without(TEST_LIBRARIES))
        self.assertRegex((build / "compile_commands.json").read_text(), r" -O2 .*/steled\.dir/")


if __name__ == "__main__":
    BUILD = pathlib.Path(sys.argv.pop(1))
    unittest.main()
