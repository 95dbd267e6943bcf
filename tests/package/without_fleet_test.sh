#!/usr/bin/env bash
# Builds steled and stele with STELE_FLEET=OFF in build/without-fleet, and runs the tests of the
# commands that share code with the fleet. Nearly all objects come from ccache.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=tools/dev/common.sh
source tools/dev/common.sh
# shellcheck source=tools/dev/build.sh
source tools/dev/build.sh

readonly BUILD=build/without-fleet
readonly TESTS='docs_jobs|docs_tour|console_api|status_commands|supervisor|exec'

step Configuring cmake --preset release -B "$BUILD" -DSTELE_FLEET=OFF
step Building cmake --build "$BUILD" -j "$(tools/dev/job_count)" --target steled stele
if ninja -C "$BUILD" -t deps | grep -E 'src/(stele/)?fleet/'; then fail "these files are the fleet's"; fi
if "$BUILD/bin/stele" help fleet; then fail "stele has the fleet's commands"; fi
ctest --test-dir "$BUILD" -j 2 --output-on-failure --no-tests=error \
  -R "^stele_(($TESTS)_test|mistyped_commands)\$"
