# shellcheck shell=bash
# ./dev test: builds everything and runs ctest. Sourced by ./dev.

long_parts() {
  echo "$(awk '!/^#/ { printf "%s ", $1 }' tools/dev/long_parts.txt)core default extended stalls full static asan tsan"
}

# long_part_options PART: ctest's options for that part, one a line. Needs a configured tree.
long_part_options() {
  printf '%s\n' -L '^long$'
  if [[ $1 != core ]]; then
    awk -v part="$1" '$1 == part { print "-R\n" $2 }' tools/dev/long_parts.txt
    return
  fi
  # ctest allows a pattern only nine groups, so the other parts' tests are excluded by name.
  printf -- '-E\n^(%s)$\n' "$(ctest --test-dir "build/$preset" -N -L '^long$' |
    awk '$1 == "Test" && $2 ~ /^#/ { print $3 }' |
    grep -Ef <(awk '!/^#/ { print $2 }' tools/dev/long_parts.txt) | paste -sd'|')"
}

# alternatives LIST: the patterns of tools/dev/LIST.txt as one.
alternatives() { grep -v '^#' "tools/dev/$1.txt" | paste -sd'|'; }

extended_tests() { echo "^($(alternatives extended_tests))"; }

# bootstrap_long_tests [PART]
bootstrap_long_tests() {
  [[ -z ${STELE_SKIP_BOOTSTRAP:-} ]] || return 0
  install_listed tools/packages-long.txt
  require_node
  tools/references/prepare_long_tests "$@"
}

# with_stalls COMMAND...: runs the command with tests/stalls preloaded.
with_stalls() (
  # Some tests run programs as other users, who may be unable to read the build directory.
  library=$(mktemp --tmpdir stele-stalls-XXXXXX.so) || exit
  trap 'rm -f "$library"' EXIT
  cp "build/$preset/lib/libstele_stalls.so" "$library" && chmod 755 "$library" || exit
  export STALLS_SEED=${STALLS_SEED:-$RANDOM}
  say "Injecting stalls with STALLS_SEED=$STALLS_SEED"
  LD_PRELOAD=$library "$@"
)

# with_programs DIRECTORY NAMES COMMAND...: runs the command in a mount namespace in which these
# programs of the directory replace those of the quick build.
with_programs() {
  # shellcheck disable=SC2016
  unshare --mount sh -ec '
    for program in $1; do mount --bind "$0/$program" "build/release/bin/$program"; done
    shift
    exec "$@"' "$@"
}

# Unpacks the tarball of the full build in build/long/tarball.
unpack_tarball() {
  local preset=full
  tarball build/packages
  mkdir -p build/long/tarball
  tar -xf "build/packages/$(release_name build/full).tar.gz" --strip-components=1 -C build/long/tarball
}

run_tests() {
  local arguments=() selected=() runner=(ctest) report start code=0 tier=default excluded='' folder='' part=
  while [[ $# -gt 0 ]]; do
    case $1 in
      --preset) preset=${2:-}; shift 2 || fail "--preset needs a name" ;;
      --preset=*) preset=${1#*=}; shift ;;
      --long)
        tier=long
        shift
        [[ ${1:--} != -* ]] || continue
        part=$1
        shift
        [[ " $(long_parts) " == *" $part "* ]] ||
          fail "the long tier has no part '$part'; its parts are: $(long_parts)"
        case $part in
          default) tier=default part= ;;
          extended) tier=default arguments+=(-R "$(extended_tests)") ;;
          stalls) tier=default runner=(with_stalls ctest) ;;
          full) tier=default preset=full ;;
          static)
            tier=default folder=/tests/process runner=(with_programs build/long/tarball 'steled stele' ctest)
            # These tests preload a library, which static programs ignore.
            arguments+=(-E '^stele_(archive_lineage|host_faults|set_aside)_test')
            ;;
        esac
        ;;
      # With two of these options, ctest would exclude only the tests that match both.
      -LE | --label-exclude) excluded+="|${2:-}"; shift 2 || fail "$1 needs a pattern" ;;
      *) arguments+=("$1"); shift ;;
    esac
  done
  [[ $preset != quick ]] || preset=release # the name of its directory
  # Whoever selects tests selects them from the extended ones too.
  local selection=' (-[RELI]|--(tests|exclude|label)-regex|--rerun-failed)'
  if [[ $tier == default && -z $part && ! " ${arguments[*]}" =~ $selection ]]; then
    arguments+=(-E "$(extended_tests)")
  fi
  bootstrap_with_references
  bootstrap_engine
  if [[ $part == ?san ]]; then
    build
    sanitizer_part "$part" "${arguments[@]}"
    return
  elif [[ $tier == long ]]; then
    bootstrap_long_tests "$part"
    if [[ -z $part || $part == core ]]; then build all stele_benchmarks; else build; fi
    [[ -z $part ]] || mapfile -t selected < <(long_part_options "$part")
    arguments=("${selected[@]}" "${arguments[@]}")
    excluded="^short\$$excluded"
  else
    build
    [[ $part != static ]] || unpack_tarball
    excluded="^long\$$excluded"
  fi
  sanitizer_options
  ((EUID == 0)) || export ALLOW_SKIP=1 # loop disks need root
  report=$PWD/build/$preset/${part:-test}-report.xml
  rm -f "$report"
  start=$SECONDS
  say "Testing the $tier tier in build/$preset"
  # cmake/SteleTest.cmake explains the slots. The summary searches the whole output for skips.
  "${runner[@]}" --test-dir "build/$preset$folder" -j$((3 * $(tools/dev/job_count --cpus) + 2)) \
    -LE "$excluded" --output-on-failure --output-junit "$report" --test-output-truncation middle \
    --test-output-size-passed 1000000 "${arguments[@]}" </dev/null || code=$?
  if [[ $preset == tsan ]]; then preset=release build && sanitizer_part tsan || code=$?; fi
  say "Tested in $((SECONDS - start)) s"
  [[ -s $report ]] || fail "the test tool left no report"
  [[ $tier != default || ${CI:-} != true ]] || tier=ci
  python3 -B tools/dev/summarize_tests.py "$report" "$code" "$tier"
}
