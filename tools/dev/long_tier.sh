# shellcheck shell=bash
# ./dev test --long: runs the parts one by one, and keeps a table of their results. Sourced by ./dev.

readonly LONG_RESULTS=build/long/results.tsv

# is_unchanged_since COMMIT: whether the working tree differs from it in nothing but pages.
is_unchanged_since() {
  git diff --quiet "$1" -- . ':!*.md' ':!bench/results' 2>/dev/null &&
    [[ -z $(git ls-files --others --exclude-standard src tests) ]]
}

# long_result PART COLUMN: a cell of the table, or nothing.
long_result() {
  [[ ! -f $LONG_RESULTS ]] ||
    awk -F'\t' -v part="$1" -v column="$2" '$1 == part { print $column }' "$LONG_RESULTS"
}

# record_part PART: runs the part, and replaces its row. An interrupted run leaves the table alone.
record_part() {
  local part=$1 commit=uncommitted result=passed log=build/long/$1.log start=$SECONDS counts
  if is_unchanged_since HEAD; then commit=$(git rev-parse --short HEAD); fi
  mkdir -p build/long
  touch "$LONG_RESULTS"
  # A process of its own keeps errexit, which `||` would turn off in a function. With --preset,
  # test_command runs the tests, and does not come back here.
  ./dev test --preset "$preset" --long "$part" 2>&1 | tee "$log" || result=failed
  counts=$(tail -n 1 "$log" | grep -xE '[0-9]+ passed, [0-9]+ failed') || counts='0 passed, 1 failed'
  {
    printf 'part\tcommit\tresult\tseconds\ttests\n'
    awk -F'\t' -v part="$part" 'NR > 1 && $1 != part' "$LONG_RESULTS"
    printf '%s\t%s\t%s\t%d\t%s\n' "$part" "$commit" "$result" $((SECONDS - start)) "$counts"
  } >"$LONG_RESULTS.new"
  mv "$LONG_RESULTS.new" "$LONG_RESULTS"
}

# Resumes by skipping the parts that have passed on this code.
run_long_tier() {
  local part
  for part in $(long_parts); do
    if [[ $(long_result "$part" 3) == passed ]] && is_unchanged_since "$(long_result "$part" 2)"; then
      say "The part $part has passed on this code; remove $LONG_RESULTS to run it again"
    else
      CI=true record_part "$part" # so that an unexpected skip fails the short forms too
    fi
  done
  expand -t 16 "$LONG_RESULTS"
  awk 'NR > 1 { passed += $5; failed += $7; code = code || $3 != "passed" }
    END { print passed " passed, " failed " failed"; exit code }' "$LONG_RESULTS"
}

# test_command ARGUMENT...: only a run of a whole part, without further options, enters the table.
test_command() {
  if [[ $* == --long ]]; then
    run_long_tier
  elif [[ $# == 2 && $1 == --long && " $(long_parts) " == *" $2 "* ]]; then
    record_part "$2"
    [[ $(long_result "$2" 3) == passed ]]
  else
    run_tests "$@"
  fi
}
