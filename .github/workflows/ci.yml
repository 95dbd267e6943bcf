name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm-scm
      # The tests make namespaces, loop disks and containers, whose storage cannot be on overlayfs.
      options: --privileged --init --volume /dev:/dev --volume /tmp
    env:
      # The checkout belongs to the runner's user, and the lint reads its history.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: '*'
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/cache@v4
        with:
          path: ~/.cache
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - uses: mamba-org/setup-micromamba@v2
      - run: tools/dev/install_toolchain /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: ./dev lint --new
      - run: ./dev test
      - run: ./dev test --long extended
