name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    name: test (${{ matrix.part }})
    runs-on: ubuntu-24.04
    # Debian 12 has the reference server, Redis 7.0. Some tests mount small disks and filter packets.
    container:
      image: node:20-bookworm
      options: --init --privileged
    timeout-minutes: ${{ matrix.part == 'default' && 60 || 360 }}
    strategy:
      fail-fast: false
      matrix:
        # Weekly and manual runs add the long run, in parts that each fit the time limit of a hosted job: one
        # per group, and four shards of test/long.
        part: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
          && '["default", "unit", "sim", "conformance", "e2e", "compatibility", "1/4", "2/4", "3/4", "4/4"]'
          || '["default"]') }}
    env:
      PART: ${{ matrix.part }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The long run depends on this step too: it installs the tools and the peers, and builds the engine.
      - run: .ci/run
      - name: Long run of one group
        if: matrix.part != 'default' && !contains(matrix.part, '/')
        env:
          SLOTMESH_LONG: 1
          SLOTMESH_STREAMS: 200000
          SLOTMESH_KEYS: 100000
          SLOTMESH_USUAL_SEED: ${{ github.run_number }}
        run: npx -y bun@1.4.5 run test "$PART" --timeout=600000
      - name: One shard of test/long
        if: contains(matrix.part, '/')
        env:
          SLOTMESH_LONG: 1
        run: >-
          npx -y bun@1.4.5 test ./test/long/ --shard="$PART" --timeout=600000
          --preload=./test/support/debug-engine.ts --preload=./test/support/embedded-ports.ts

  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - run: npm pack
      - uses: actions/upload-artifact@v6
        with:
          name: package
          path: slotmesh-*.tgz
          if-no-files-found: error

  smoke:
    needs: pack
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          sparse-checkout: .ci
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - uses: actions/download-artifact@v7
        with:
          name: package
      - run: node .ci/smoke.mjs slotmesh-*.tgz
