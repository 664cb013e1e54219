name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container: rust:bookworm
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/rust
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y debhelper binutils apt-utils rpm python3-venv
      - run: cargo xtask release --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.runner }}
          path: target/publish

  gate:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        group: [packages, labs, twin, soak, vm, source]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      # The parts packages/*/el9 need micromamba, which rust:bookworm lacks. Set GATE_IMAGE to an image that adds it.
      image: ${{ vars.GATE_IMAGE || 'rust:bookworm' }}
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/rust
      - uses: ./.github/actions/upstream
      - uses: actions/download-artifact@v4
        with:
          name: release-ubuntu-24.04
          path: target/publish
      - run: cargo xtask test --full --install --artifact target/publish ${{ matrix.group }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: gate-${{ matrix.group }}-${{ github.run_attempt }}
          path: |
            target/gate/results
            tests/failed-plans

  publish:
    needs: [test, gate]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: publish
          pattern: release-*
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file CHANGELOG.md publish/*
        env:
          GH_TOKEN: ${{ github.token }}
