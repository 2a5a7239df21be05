# For each pull request, each push to main, and once a week: the three parts of .ci/run side by side, the tests on
# macOS, the licence notices, and a check of the dependencies for security advisories.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Advisories also appear while nothing is pushed.
  schedule:
    - cron: "17 5 * * 1"

permissions:
  contents: read

# A push to a branch cancels the run for its previous commit.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  make:
    strategy:
      fail-fast: false
      matrix:
        target: [test, test-peers, check]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The tests with peers need Debian 12 and root, and one mounts a file system. An init process reaps the children of
    # the processes that tests kill.
    container:
      image: docker.io/library/rust:1.100-bookworm
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --shm-size 1g
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Let git read a checkout that belongs to another user
        run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      # Keeps the compiled dependencies. A pull request reads the cache of main.
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.target }}
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - if: matrix.target != 'test'
        uses: actions/setup-node@v7
        with:
          node-version: 26
      - if: matrix.target != 'test'
        uses: actions/setup-go@v7
        with:
          go-version-file: deploy/examples/go/go.mod
          cache: false
      - if: matrix.target != 'test'
        uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - if: matrix.target != 'test'
        uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - if: matrix.target != 'test'
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The builds of actions/setup-python are for Ubuntu, and need a later C library than this container has.
      - if: matrix.target != 'test'
        name: Install Python
        run: |
          micromamba create --yes --override-channels --channel conda-forge --prefix /opt/python \
            "python=$(cat .python-version)" pip
          ln -s /opt/python/bin/python3 /usr/local/bin
      - run: make ${{ matrix.target }}

  # It may fail, because `ReservedPort` in the tests relies on Linux.
  macos:
    continue-on-error: true
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup default 1.100
      - run: brew install postgresql@17
      - uses: Swatinem/rust-cache@v2
        with:
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: make test

  # Not part of .ci/run, because it compiles a tool.
  notices:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: deploy/packages/notices LICENSE-THIRD-PARTY

  # Not part of .ci/run, because its result depends on the day: it fetches the RustSec advisory database.
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: cargo install cargo-audit --locked
      - run: cargo audit
