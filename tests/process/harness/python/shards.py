"""GoogleTest's sharding protocol for unittest, for the SHARDS option of stele_add_test."""

import itertools
import os
import pathlib
import unittest


class ShardLoader(unittest.TestLoader):
    """Loads the cases of this shard, or all if the test is not sharded."""

    def __init__(self):
        super().__init__()
        self._count = int(os.environ.get("GTEST_TOTAL_SHARDS", 1))
        self._index = int(os.environ.get("GTEST_SHARD_INDEX", 0))
        self._numbers = itertools.count()
        if status_file := os.environ.get("GTEST_SHARD_STATUS_FILE"):
            pathlib.Path(status_file).touch()

    def _takes_next(self):
        return next(self._numbers) % self._count == self._index

    def getTestCaseNames(self, testCaseClass):
        return [name for name in super().getTestCaseNames(testCaseClass) if self._takes_next()]

    def loadTestsFromName(self, name, module=None):
        is_of_another_shard = ".test" in name and not self._takes_next()
        return self.suiteClass() if is_of_another_shard else super().loadTestsFromName(name, module)
