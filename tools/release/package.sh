# shellcheck shell=bash
# ./dev package: builds the Debian packages, the tarball or the container image. Sourced by ./dev.

# What only the full test of the packages needs: a linter, and containers to run systemd in.
debian_packages() {
  local directory=$1
  bootstrap_with_references
  build stele_package
  case $2 in
    --test)
      if ! command -v lintian >/dev/null || ! command -v systemd-nspawn >/dev/null; then
        tools/dev/install_packages --allow-services lintian systemd-container
      fi
      say "Installing the packages in a Debian with systemd"
      python3 -B tests/package/package_test.py --boot --build "build/$preset" --packages "$directory"
      step "lintian" lintian --fail-on error,warning "$directory"/stele_*.changes
      ;;
    '') step "Making packages" cmake/pack "build/$preset" "$directory" ;;
  esac
  say "The packages:"
  ls -sh1 "$directory"/*.deb
}

tarball() {
  bootstrap
  bootstrap_kubernetes_api
  programs_only=ON build steled stele
  tools/release/static/build_libraries
  tools/release/make_tarball "build/$preset" "$1"
}

# release_files DIRECTORY: the files reach build/dist only after each was installed and used.
release_files() {
  ((EUID == 0)) || fail "package --release installs the files in roots of their own; run it as root"
  rm -rf build/dist
  bootstrap_engine
  debian_packages "$1" --test
  tarball "$1"
  local stem
  stem=$1/$(release_name "build/$preset")
  tools/release/make_image "$stem.tar.gz"
  step "Using the tarball" /usr/bin/python3 -B tests/package/tarball_test.py "$stem.tar.gz"
  step "Using the image" /usr/bin/python3 -B tests/package/image_test.py "$stem.oci.tar" \
    ImageTest.test_{archive,default_command_as_any_user,kubeadm}
  mkdir build/dist
  cp "$1"/*.deb "$stem".{tar.gz,oci.tar}{,.sha256} build/dist
  (cd build/dist && sha256sum -- *.deb *.tar.gz *.oci.tar >SHA256SUMS)
  say "The release:"
  ls -sh1 build/dist/*
}

package() {
  local directory=build/packages preset=full
  (($# <= 1)) || fail "package: give one option at a time; see ./dev help"
  case ${1:-} in
    '' | --test) debian_packages "$directory" "${1:-}" ;;
    --release) release_files "$directory" ;;
    --tarball) tarball "$directory" ;;
    --image)
      bootstrap_engine
      tarball "$directory"
      tools/release/make_image "$directory/$(release_name "build/$preset").tar.gz"
      ;;
    *) fail "package: unknown option '$1'; see ./dev help" ;;
  esac
}
