# shellcheck shell=bash
# ./dev bench and ./dev fuzz. Sourced by ./dev.

# bench_script NAME: the script that runs this benchmark, or nothing if it has none.
bench_script() {
  case $1 in
    side-by-side | scale | slow-disk | bad-links | sustained | follow | follow-harm | two-builds | tenfold)
      echo "bench/comparison/${1//-/_}"
      ;;
    discovery) echo bench/discovery/compare ;;
    instructions) echo bench/paths/count_instructions ;;
  esac
}

bench() {
  local script
  script=$(bench_script "${1:-}")
  [[ -n $script || ${1:--} == -* || $1 == limits ]] || fail "unknown benchmark '$1'; see ./dev help"
  bootstrap_with_references
  case ${script:-${1:-}} in
    bench/comparison/*)
      shift
      build steled stele stele-bench
      if [[ $script != */scale && " $* " != *" --reference"* ]]; then
        tools/references/unpack_bench_reference
        set -- --reference build/bench-reference/usr/bin/etcd "$@"
      fi
      exec "$script" "$@"
      ;;
    bench/discovery/*)
      shift
      build steled stele stele_discovery_load
      [[ " $* " == *" --reference"* ]] || tools/references/install_consul
      exec "$script" "$@"
      ;;
    limits)
      shift
      STELE_BENCHMARK=1 run_tests --long -V -R "^stele_($(alternatives benchmark_tests))\$" "$@"
      return
      ;;
    bench/paths/*)
      shift
      build hot_paths
      exec "$script" "$@"
      ;;
  esac
  build stele_benchmarks
  local program found=
  for program in build/"$preset"/bin/*_bench; do
    [[ -x $program ]] || continue
    found=yes
    say "$(basename "$program")"
    "$program" "$@"
  done
  [[ -n $found ]] || echo "There are no benchmarks yet."
}

# fuzz [TARGET...] [--seconds N]; `--build` alone only builds. tests/fuzz/run has the other options.
fuzz() {
  bootstrap
  local word targets=()
  for word in "$@"; do
    [[ ! -f tests/fuzz/${word}_fuzz.cc ]] || targets+=("${word}_fuzz")
  done
  preset=fuzz build "${targets[@]}"
  [[ ${1:-} == --build ]] || exec tests/fuzz/run "$@"
}
