"""What the programs under test were built with, as ctest tells it."""

import os
import unittest

HAS_FLEET = "BUILT_WITHOUT_FLEET" not in os.environ


def require_fleet():
    if not HAS_FLEET:
        raise unittest.SkipTest("built with STELE_FLEET=OFF")
