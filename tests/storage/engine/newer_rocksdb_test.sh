#!/usr/bin/env bash
# Compiles every file that includes RocksDB against the headers of Debian 13's version. Its library
# needs a newer libc, so nothing is linked.
# usage: newer_rocksdb_test.sh COMPILER BUILD_DIRECTORY [INCLUDE_DIRECTORY]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

readonly HEADERS=${3:-build/long/rocksdb/usr/include}
if [[ ! -d $HEADERS/rocksdb ]]; then
  echo "skipped: needs the headers from ./dev test --long rocksdb"
  exit 77
fi
grep -E 'define ROCKSDB_(MAJOR|MINOR)' "$HEADERS/rocksdb/version.h"

mapfile -t files < <(grep -rlE --include='*.cc' \
  '#include "(rocksdb/|src/storage/engine/(rocks|table)_)' src bench tests/storage/engine)
((${#files[@]} > 0))
code=0
for file in "${files[@]}"; do
  echo "$file"
  "$1" -std=c++23 -fsyntax-only -Wall -Wextra -Werror -Wno-cpp -I. \
    -DSPDLOG_COMPILED_LIB -DSPDLOG_FMT_EXTERNAL \
    -isystem "$HEADERS" -isystem "$2/gen" "$file" || code=1
done
exit "$code"
