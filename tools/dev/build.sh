# shellcheck shell=bash
# Installs what is missing, configures and builds. Sourced by ./dev.

# ccache would not store what includes a header generated in the same second. A precompiled header
# differs with each compilation, so all that uses it would then miss in every other clone.
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
# A second clone finds what the first one compiled.
export CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1
preset=release
programs_only=OFF

# check_distribution FILE...: fails unless these package lists are meant for this system.
check_distribution() {
  [[ -r /etc/os-release ]] || fail "no /etc/os-release here: Stele is built on Debian 12 and 13"
  local system
  # shellcheck source=/dev/null
  system=$(. /etc/os-release && echo "${ID:-} ${VERSION_CODENAME:-}")
  case $system in
    'debian bookworm') ;;
    'debian trixie')
      [[ $* != tools/packages-long.txt ]] || fail "the long tier needs Debian 12"
      ;;
    *)
      fail "this is '$system'; Stele is built on Debian 12 and 13. On another system, install the" \
        "packages in packages.txt (for tests, also tools/packages-*.txt) by hand and set STELE_SKIP_BOOTSTRAP=1"
      ;;
  esac
}

# require_version NAME VERSION COMMAND...: fails unless the command prints this version or a later one.
require_version() {
  local found
  found=$("${@:3}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || true
  printf '%s\n' "$2" "$found" | sort --version-sort --check=quiet ||
    fail "Stele needs $1 $2 or later, but $3 is ${found:+version }${found:-missing}. Install it and" \
      "put it first in PATH; see \"The toolchain\" in docs/testing/building.md"
}

# install_listed FILE...: installs what is missing of the packages in these lists.
install_listed() {
  [[ -z ${STELE_SKIP_BOOTSTRAP:-} ]] || return 0
  check_distribution "$@"
  require_version GCC 16 "${CXX:-c++}" -dumpversion
  require_version CMake 4.4 cmake --version
  local packages
  mapfile -t packages < <(listed_packages "$@")
  mapfile -t packages < <(local_names "${packages[@]}")
  tools/dev/install_packages "${packages[@]}"
}

bootstrap() { install_listed packages.txt tools/packages-test.txt; }

require_node() { require_version Node.js 26 node --version; }

bootstrap_with_references() {
  bootstrap
  [[ -n ${STELE_SKIP_BOOTSTRAP:-} ]] || tools/references/unpack_references
  bootstrap_kubernetes_api
  export PATH=$PWD/build/reference/bin:$PATH
}

# The build works without them.
bootstrap_kubernetes_api() {
  [[ -n ${STELE_SKIP_BOOTSTRAP:-} ]] || tools/references/unpack_kubernetes_api ||
    say "stele will show Kubernetes objects with numbered fields; tools/references/unpack_kubernetes_api tries again"
}

bootstrap_engine() {
  install_listed tools/packages-fleet.txt
  [[ -n ${STELE_SKIP_BOOTSTRAP:-} ]] || tools/references/unpack_engine
  [[ -n ${STELE_SKIP_BOOTSTRAP:-} ]] || tools/references/unpack_example
  [[ -n ${STELE_SKIP_BOOTSTRAP:-} ]] || tools/references/unpack_rauc
}

configure() {
  # CMake does not notice a changed preset by itself.
  if [[ -f build/$preset/build.ninja && CMakePresets.json -nt build/$preset/build.ninja ]]; then
    step "Configuring build/$preset" cmake --preset "$preset" \
      "-D$(grep '^STELE_PROGRAMS_ONLY:' "build/$preset/CMakeCache.txt")"
  fi
  # CMake configures again by itself when its files change. A tree that has the tests keeps them.
  if [[ -f build/$preset/build.ninja ]]; then
    [[ $programs_only == OFF ]] || return 0
    grep -qs '^STELE_PROGRAMS_ONLY:BOOL=ON' "build/$preset/CMakeCache.txt" || return 0
    # If the next step fails, the tree must not count as configured.
    rm "build/$preset/build.ninja"
  fi
  bootstrap_kubernetes_api
  step "Configuring build/$preset" cmake --preset "$preset" "-DSTELE_PROGRAMS_ONLY=$programs_only"
}

# build TARGET...: builds and shows progress; silent when there is nothing to do.
build() {
  local start=$SECONDS targets=() plan
  configure
  if [[ $# -gt 0 ]]; then targets=(--target "$@"); fi
  say "Building ${*:-everything} in build/$preset"
  # Given the absolute path, a dry run does not stop at the step that checks CMake's files.
  plan=$(ninja -C "build/$preset" -f "$PWD/build/$preset/build.ninja" -n "$@" 2>&1) || true
  NINJA_STATUS='[%f/%t %e] ' cmake --build --preset "$preset" -j "$(tools/dev/job_count)" "${targets[@]}" |
    tools/dev/show_time_left <(echo "$plan") ||
    fail "the build failed; the first error above is the one to look at. If it is a name that two" \
      ".cc files both define, rename it or see \"Unity builds\" in docs/testing/building.md"
  say "Built in $((SECONDS - start)) s"
}
