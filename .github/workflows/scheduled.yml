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
        # Every part of the long tier, except the two that run for each change.
        command:
          - test --long faults
          - test --long links
          - test --long fault-table
          - test --long discovery
          - test --long backup
          - test --long clients
          - test --long cluster
          - test --long security
          - test --long moving
          - test --long fleet
          - test --long fleet-compose
          - test --long fleet-releases
          - test --long fleet-deploys
          - test --long fleet-volumes
          - test --long fleet-network
          - test --long fleet-hosts
          - test --long host-image
          - test --long commands
          - test --long simulation
          - test --long sim-recovery
          - test --long sim-features
          - test --long sim-calls
          - test --long packages
          - test --long kubelet
          - test --long kubeadm
          - test --long rocksdb
          - test --long drill
          - test --long ageing
          - test --long core
          - test --long stalls
          - test --long full
          - test --long static
          - test --long asan
          - test --long tsan
          - package --release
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
      - uses: mamba-org/setup-micromamba@v2
      - run: tools/dev/install_toolchain /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: ./dev ${{ matrix.command }}
