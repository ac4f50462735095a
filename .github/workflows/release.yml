# A tag such as v0.2.0 makes a draft release, which a maintainer then publishes.
name: release
on:
  push: { tags: ["v*"] }
permissions: { contents: read }
defaults: { run: { shell: bash } }
env:
  RUSTUP_TOOLCHAIN: "1.95.0"

jobs:
  linux:
    runs-on: ubuntu-24.04
    # The tests need root and namespaces.
    container: { image: "rust:1.95.0-bookworm", options: --init --privileged }
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$PWD"
      - run: >-
          scripts/release --out downloads --url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
          x86_64-linux aarch64-linux
      - name: Check that the tag names the version
        run: ls "downloads/jam-${GITHUB_REF_NAME#v}-x86_64-linux.tar.gz"
      - run: scripts/test.d/release downloads
      - run: scripts/test.d/image downloads
      - uses: actions/upload-artifact@v4
        with: { name: linux, path: downloads }

  native:
    uses: ./.github/workflows/native.yml
    with: { profile: release }

  draft:
    needs: [linux, native]
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v4
        with: { path: downloads, merge-multiple: true }
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --notes "See CHANGELOG.md." downloads/*
        env:
          GH_TOKEN: ${{ github.token }}
