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
    name: ${{ (github.event_name == 'schedule' || inputs.full) && 'full' || 'test' }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || inputs.full) && 300 || 90 }}
    container:
      image: debian:bookworm
      # The suites create namespaces, mounts and containers. Killed processes need an init that reaps them.
      options: --privileged --init --shm-size 2g
    steps:
      - name: Install Git
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends ca-certificates git
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The lint and the upgrade tests need the released commits.
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: tools/dev test --full
        if: github.event_name == 'schedule' || inputs.full
      - run: .ci/run
        if: github.event_name != 'schedule' && !inputs.full
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: |
            build-tests/**/*.log
            build-tests/**/*.out
