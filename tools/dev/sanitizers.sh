# shellcheck shell=bash
# The parts asan and tsan of ./dev test --long. Sourced by ./dev.

sanitizer_options() {
  # The drill preloads a library, which then comes before the sanitizer's.
  export ASAN_OPTIONS="verify_asan_link_order=0 $* ${ASAN_OPTIONS:-}"
  export UBSAN_OPTIONS="print_stacktrace=1 $* ${UBSAN_OPTIONS:-}"
  export TSAN_OPTIONS="suppressions=$PWD/tests/tsan.supp $* ${TSAN_OPTIONS:-}"
  export LSAN_OPTIONS="suppressions=$PWD/tests/lsan.supp print_suppressions=0 ${LSAN_OPTIONS:-}"
}

# with_sanitized_programs PRESET COMMAND...: runs the command in a mount namespace in which the
# preset's steled and stele-agent replace those of the release build. Fails on any report.
with_sanitized_programs() (
  local sanitizer=$1 reports=$PWD/build/$1/reports code=0
  shift
  preset=$sanitizer build steled stele-agent
  rm -rf "$reports" && mkdir -m 1777 "$reports"
  sanitizer_options "log_path=$reports/report"
  STELE_SANITIZED=1 with_programs "build/$sanitizer/bin" 'steled stele-agent' "$@" || code=$?
  if grep -rhE 'SUMMARY|runtime error' "$reports" | sort | uniq -c; then
    fail "the sanitizer has written reports to $reports"
  fi
  return "$code"
)

# sanitizer_part PRESET [ctest arguments]
# Sanitized programs keep a CPU busy, so more tests at once would miss the lifetimes of certificates.
sanitizer_part() {
  local sanitizer=$1 report=$PWD/build/release/$1-report.xml code=0 tests
  shift
  tests=$(alternatives sanitized_tests)
  rm -f "$report"
  mkdir -p "build/$sanitizer/part"
  ctest --test-dir build/release --show-only=json-v1 -R "^stele_($tests)\$" | sed -n '/^{/,$p' |
    python3 -B tools/dev/with_more_time.py >"build/$sanitizer/part/CTestTestfile.cmake"
  with_sanitized_programs "$sanitizer" ctest --test-dir "build/$sanitizer/part" \
    -j"$(tools/dev/job_count --cpus)" --output-on-failure --output-junit "$report" "$@" || code=$?
  [[ -s $report ]] || fail "the test tool left no report"
  python3 -B tools/dev/summarize_tests.py "$report" "$code" default
}
