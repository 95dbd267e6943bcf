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

is_debian_13() { grep -qsx VERSION_CODENAME=trixie /etc/os-release; }

# local_names PACKAGE...: what this system calls these packages of Debian 12, one a line.
local_names() {
  local names=/dev/null
  if is_debian_13; then names=tools/dev/debian_13_names.txt; fi
  printf '%s\n' "$@" | awk 'FILENAME != "-" { old = $1; $1 = ""; new[old] = $0; next }
    { print $1 in new ? new[$1] : $1 }' "$names" - | xargs printf '%s\n'
}

# listed_packages FILE...: the package names in the lists, one a line.
listed_packages() { sed -e 's/#.*//' -e 's/[[:space:]]//g' -e '/^$/d' "$@"; }

# release_name BUILD_DIR: stele-VERSION-linux-ARCH, the name of the tarball and of the image's archive.
release_name() {
  echo "stele-$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$1/CMakeCache.txt")-linux-$(dpkg --print-architecture)"
}

# download_packages PACKAGE...: into the current directory.
download_packages() {
  apt-get "${APT_OPTIONS[@]}" download "$@" && return
  # The system's package lists are absent or out of date. Private ones can be fetched without root.
  local private=("${APT_OPTIONS[@]}" -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD/cache")
  mkdir -p lists/partial cache
  apt-get "${private[@]}" update || echo "apt-get update failed; going on with the lists it fetched"
  apt-get "${private[@]}" download "$@"
}

# download_source PACKAGE...: fetches and unpacks source packages in the current directory. They come
# from the system's Debian mirrors, which may have no deb-src entries.
download_source() {
  local options=("${APT_OPTIONS[@]}" -o "Dir::Etc::SourceList=$PWD/sources.list"
    -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$PWD/source-lists" -o "Dir::Cache=$PWD/cache")
  local codename keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  # shellcheck source=/dev/null
  codename=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
  # shellcheck disable=SC2016  # fields of apt's, not commands
  apt-get indextargets --no-release-info 'Identifier: Packages' 'Component: main' \
    --format "deb-src [signed-by=$keyring] "'$(REPO_URI) $(RELEASE) main' |
    grep -E " $codename(-updates|-security)? main\$" | sort -u >sources.list
  [[ -s sources.list ]] || { echo "apt has no source for $codename"; return 1; }
  mkdir -p source-lists/partial cache || return
  # Another vendor's repository may use the same release name, and have no sources.
  apt-get "${options[@]}" update || echo "apt-get update failed; going on with the lists it fetched"
  apt-get "${options[@]}" source "$@"
}

# apt_of_suites SUITES deb|deb-src ARGUMENT...: runs apt-get with the lists of these suites, which it
# keeps in the current directory. They come from the mirror that apt already uses, and apt checks them.
apt_of_suites() {
  local suite mirror keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  # shellcheck disable=SC2016  # fields of apt's, not commands
  mirror=$(apt-get indextargets --no-release-info --format '$(RELEASE) $(REPO_URI)' |
    sed -En 's/^(bookworm|trixie) //p' | sed -n 1p)
  [[ -n $mirror ]] || { echo "apt knows no mirror of Debian"; return 1; }
  mkdir -p lists/partial cache || return
  for suite in $1; do echo "$2 [signed-by=$keyring] $mirror $suite main"; done >sources.list
  local apt=(apt-get "${APT_OPTIONS[@]}" -o "Dir::Etc::SourceList=$PWD/sources.list"
    -o Dir::Etc::SourceParts=/dev/null -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD/cache")
  "${apt[@]}" update && "${apt[@]}" "${@:3}"
}

apt_of_debian_13() { apt_of_suites trixie "$@"; }

# `step` calls this with errexit off, so every command is checked.
unpack_into() (
  local staging=$1 finish=$2 package directory
  # shellcheck disable=SC2046  # names of packages
  set -- $(local_names "${@:3}")
  mkdir -p "$staging"/{download,root} && cd "$staging/download" && download_packages "$@" && cd .. || exit
  for package in download/*.deb; do
    dpkg-deb --extract "$package" root || exit
  done
  # The packages of Debian 13 have all their files below /usr.
  for directory in bin sbin lib; do
    [[ -e root/$directory ]] || ! is_debian_13 || ln -s "usr/$directory" "root/$directory" || exit
  done
  rm -rf download && "$finish"
)

# unpack_packages DIRECTORY SCRIPT FINISH PACKAGE...: unpacks the packages in DIRECTORY/root and
# runs the command FINISH in DIRECTORY. Does so again only when the list or SCRIPT has changed.
unpack_packages() {
  local target=$1 script=$2 finish=$3 version
  shift 3
  mkdir -p build
  # Two ./dev commands may run in one tree at the same time.
  exec 9>"$target.lock"
  flock 9
  version=$(echo "$*" | cat - "$script" | sha256sum)
  [[ ! -f $target/version || $(<"$target/version") != "$version" ]] || return 0
  rm -rf "$target.new"
  step "Unpacking in $target: $*" unpack_into "$target.new" "$finish" "$@"
  echo "$version" >"$target.new/version"
  rm -rf "$target"
  mv "$target.new" "$target"
}
