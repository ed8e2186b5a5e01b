# Runs .ci/run for each change and all tests each night, on Debian 12. docs/internals/testing.md describes the checks.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      full:
        description: Run all tests, as before a release
        type: boolean

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ${{ matrix.suite }}
    strategy:
      fail-fast: false
      matrix:
        suite: >-
          ${{ fromJSON((github.event_name == 'schedule' || inputs.full) && '["full"]'
          || '["checks", "clients", "deploy", "faults", "interop", "manual"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.suite == 'full' && 360 || 90 }}
    env:
      XDG_CACHE_HOME: /var/cache/tests
      CCACHE_DIR: /var/cache/tests/ccache
      CCACHE_MAXSIZE: 500M
      CC: clang-22
    container:
      image: debian:bookworm
      # The suites create namespaces, mounts and containers. Killed processes need an init that reaps them.
      options: --privileged --init --shm-size 2g
    steps:
      - name: Install Git and the compiler
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends ca-certificates clang-22 git
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The lint and the upgrade tests need the released commits.
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install Node.js and Python
        run: |
          micromamba create -q -y -p /opt/languages --override-channels -c conda-forge nodejs=26 "python=$(cat .python-version)"
          ln -s /opt/languages/bin/node /opt/languages/bin/np[mx] /opt/languages/bin/python3 /usr/local/bin
          micromamba create -q -y -p /opt/newest-python --override-channels -c conda-forge python=3.15
          ln -s /opt/newest-python/bin/python3.15 /usr/local/bin
      # Objects, released programs, the linters' results and the fuzzers' corpus. An entry cannot change, so each run saves a new one.
      - uses: actions/cache/restore@v4
        id: cache
        with:
          path: |
            /var/cache/tests/ccache
            /var/cache/tests/holdfast
          key: tests-${{ matrix.suite }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: tests-${{ matrix.suite }}-
      - run: tools/dev test --full
        if: matrix.suite == 'full'
      - run: .ci/run
        if: matrix.suite != 'full'
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha }}
          CI_SUITE: ${{ matrix.suite }}
      - uses: actions/cache/save@v4
        if: ${{ !cancelled() && github.event_name != 'pull_request' }}
        with:
          path: |
            /var/cache/tests/ccache
            /var/cache/tests/holdfast
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ matrix.suite }}
          path: |
            build/**/*.log
            build-tests/**/*.log
            build-tests/**/*.out
            build-tests/fuzz/crash-*
