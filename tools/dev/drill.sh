# shellcheck shell=bash
# ./dev drill. Sourced by ./dev.

drill() {
  bootstrap_with_references
  install_listed tools/packages-fleet.txt
  [[ -n ${STELE_SKIP_BOOTSTRAP:-} ]] || tools/references/unpack_engine
  build steled stele stele-agent stele_clock_offset
  run_drill "$@"
}

run_drill() {
  PYTHONPATH=tests/process/harness/python /usr/bin/python3 -B tests/drill/drill.py \
    --server "build/$preset/bin/steled" --clock-library "build/$preset/lib/libstele_clock_offset.so" "$@"
}
