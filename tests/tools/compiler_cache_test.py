"""A second checkout gets g++'s precompiled header from ccache, and can compile with it."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(probe LANGUAGES CXX)
include({source}/cmake/SteleOptions.cmake)
{launcher}
add_executable(probe main.cc)
target_include_directories(probe PRIVATE .)
target_precompile_headers(probe PRIVATE <answer.h>)
target_compile_options(probe PRIVATE -Werror=invalid-pch)
"""
BUILD = f"""source '{SOURCE}/tools/dev/build.sh'
cmake -G Ninja -B build && cmake --build build && build/probe"""


class CompilerCacheTest(unittest.TestCase):
    def check_second_checkout(self, launcher):
        holder = tempfile.TemporaryDirectory(prefix="stele-cache-")
        self.addCleanup(holder.cleanup)
        root = pathlib.Path(holder.name).resolve()
        # As after tools/dev/install_toolchain, the name does not say which compiler this is.
        wrapper = root / "c++"
        wrapper.write_text(f'#!/bin/sh\nexec {shutil.which("g++")} "$@"\n')
        wrapper.chmod(0o755)
        for number in 1, 2:
            checkout = root / str(number)
            checkout.mkdir()
            (checkout / "CMakeLists.txt").write_text(
                PROJECT.format(source=SOURCE, launcher=launcher))
            (checkout / "answer.h").write_text("#pragma once\ninline int Answer() { return 40; }\n")
            os.utime(checkout / "answer.h", (number, number))
            (checkout / "main.cc").write_text(
                f"#include <answer.h>\nint main() {{ return Answer() + {number}; }}\n")
            done = subprocess.run(
                ["bash", "-c", BUILD], cwd=checkout, capture_output=True, text=True, check=False,
                env={**os.environ, "CXX": str(wrapper), "CCACHE_DIR": str(root / "cache"),
                     "CCACHE_STATSLOG": str(root / f"{number}.log")})
            self.assertEqual(done.returncode, 40 + number, done.stdout + done.stderr)
            shutil.rmtree(checkout)
        results = (root / "2.log").read_text().split()
        # Only main.cc differs.
        self.assertEqual((results.count("direct_cache_hit"), results.count("cache_miss")), (1, 1))

    def test_full_build(self):
        self.check_second_checkout("")

    def test_hot_code_of_the_quick_build(self):
        self.check_second_checkout(
            f"set(CMAKE_CXX_COMPILER_LAUNCHER {SOURCE}/cmake/quick/compile hot)")


if __name__ == "__main__":
    if not shutil.which("ccache"):
        print("skipped: ccache is missing")
        sys.exit(77)
    unittest.main()
