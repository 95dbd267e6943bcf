# shellcheck shell=bash
# ./dev package: builds the Debian packages. Sourced by ./dev.

# What only the full test of the packages needs: a linter, and containers to run systemd in.
package() {
  local directory=build/packages
  bootstrap_with_references
  build stele_package
  case ${1:-} in
    --test)
      if ! command -v lintian >/dev/null || ! command -v systemd-nspawn >/dev/null; then
        tools/install_packages --allow-services lintian systemd-container
      fi
      say "Installing the packages in a Debian with systemd"
      python3 -B tests/package/package_test.py --boot --build "build/$preset" --packages "$directory"
      step "lintian" lintian --fail-on error,warning "$directory"/stele_*.changes
      ;;
    '') step "Making packages" cmake/pack "build/$preset" "$directory" ;;
    *) fail "package: unknown option '$1'; see ./dev help" ;;
  esac
  say "The packages:"
  ls -sh1 "$directory"/*.deb
}
