name: Scheduled tests
on:
  schedule:
    - cron: '17 3 * * 6'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        command:
          - test --long asan
          - test --long tsan
          - test --long stalls
          - test --long simulation
          - test --long drill
          - fuzz --seconds 60
    runs-on: ubuntu-latest
    timeout-minutes: 180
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
      - run: ./dev ${{ matrix.command }}
