# shellcheck shell=bash
# ./dev test: builds everything and runs ctest. Sourced by ./dev.

# What links the gRPC library says nothing under tsan, so the daemon alone is instrumented, and the
# release build's tests do it harm.
daemon_under_tsan() {
  local reports=$PWD/build/tsan/reports
  preset=release build steled stele_{kill,pause,snapshot,lease,startup}_test
  rm -rf "$reports" && mkdir -p "$reports"
  say "Testing the tsan build's daemon with the release build's tests"
  STELE_SERVER_BINARY=$PWD/build/tsan/bin/steled TSAN_OPTIONS="$TSAN_OPTIONS log_path=$reports/steled" \
    ctest --test-dir build/release --output-on-failure \
    -R '^stele_(kill|pause|snapshot|lease|startup)_test$' || return
  if [[ -n $(ls "$reports") ]]; then
    cat "$reports"/*
    echo "the thread sanitizer has found something" >&2
    return 1
  fi
}

run_tests() {
  local arguments=() report start=$SECONDS code=0
  while [[ $# -gt 0 ]]; do
    case $1 in
      --preset) preset=${2:-}; shift 2 || fail "--preset needs a name" ;;
      --preset=*) preset=${1#*=}; shift ;;
      *) arguments+=("$1"); shift ;;
    esac
  done
  bootstrap_with_references
  build
  export TSAN_OPTIONS="suppressions=$PWD/tests/tsan.supp ${TSAN_OPTIONS:-}"
  report=$PWD/build/$preset/test-report.xml
  rm -f "$report"
  say "Testing in build/$preset"
  # Many tests wait more than they work. Those that measure time run alone (RUN_SERIAL).
  ctest --test-dir "build/$preset" -j$(($(tools/job_count --cpus) + 1)) --output-on-failure \
    --output-junit "$report" "${arguments[@]}" || code=$?
  if [[ $preset == tsan ]]; then daemon_under_tsan || code=$?; fi
  say "Tested in $((SECONDS - start)) s, build included"
  [[ -s $report ]] || fail "the test tool left no report"
  python3 -B tools/summarize_tests.py "$report" "$code"
}
