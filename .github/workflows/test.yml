name: test
on:
  push: { branches: [main] }
  pull_request:
  schedule: [{ cron: "17 2 * * 0" }]
  workflow_dispatch:
permissions: { contents: read }
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
defaults: { run: { shell: bash } }
env:
  # `checked_rust` of scripts/lib.sh.
  RUSTUP_TOOLCHAIN: "1.95.0"

jobs:
  linux:
    runs-on: ubuntu-24.04
    # The tests need Debian 12, root, namespaces and loop devices.
    container: { image: "rust:1.95.0-bookworm", options: --init --privileged --shm-size 2g, volumes: ["/dev:/dev"] }
    env:
      FULL: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 }
      - run: git config --global --add safe.directory "$PWD" && rustup component add clippy rustfmt
      - uses: actions/setup-node@v4
        with: { node-version: 20 }
      - uses: mamba-org/setup-micromamba@v2
      - uses: Swatinem/rust-cache@v2
        with: { key: "${{ env.FULL }}" }
      - if: env.FULL == 'false'
        run: .ci/run
      - if: env.FULL == 'true'
        run: scripts/test --full

  native:
    uses: ./.github/workflows/native.yml
    with: { profile: dev }
