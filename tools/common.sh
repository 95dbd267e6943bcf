# shellcheck shell=bash
# Output and package list functions shared by ./dev and the scripts in tools/.

# shellcheck disable=SC2034  # used by the scripts that source this file
readonly APT_OPTIONS=(-o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 -o Acquire::http::Timeout=30)

say() { printf '\033[1m==>\033[0m %s\n' "$*"; }

fail() {
  printf 'dev: %s\n' "$*" >&2
  exit 1
}

# step TEXT COMMAND...: runs the command quietly, says how long it took, shows its output when it fails.
step() {
  local text=$1 start=$SECONDS log code=0
  shift
  log=$(mktemp)
  printf '\033[1m==>\033[0m %s ... ' "$text"
  "$@" >"$log" 2>&1 || code=$?
  if ((code == 0)); then
    printf '%d s\n' $((SECONDS - start))
    rm -f "$log"
    return 0
  fi
  printf 'failed after %d s\n' $((SECONDS - start))
  tail -n 60 "$log" >&2
  rm -f "$log"
  fail "this step failed with exit code $code: $*"
}

# listed_packages FILE...: the package names in the lists, one a line.
listed_packages() { sed -e 's/#.*//' -e 's/[[:space:]]//g' -e '/^$/d' "$@"; }

# download_packages PACKAGE...: into the current directory.
download_packages() {
  apt-get "${APT_OPTIONS[@]}" download "$@" && return
  # The system's package lists are absent or out of date. Private ones can be fetched without root.
  local private=("${APT_OPTIONS[@]}" -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD/cache")
  mkdir -p lists/partial cache
  apt-get "${private[@]}" update || echo "apt-get update failed; going on with the lists it fetched"
  apt-get "${private[@]}" download "$@"
}
