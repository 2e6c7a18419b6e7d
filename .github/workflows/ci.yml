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
        # Weekly and manual runs add the long run, in shards, because a hosted job ends after six hours.
        part: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
          && '["default", "1/6", "2/6", "3/6", "4/6", "5/6", "6/6"]' || '["default"]') }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: matrix.part == 'default'
        run: .ci/run
      - if: matrix.part != 'default'
        env:
          SHARD: ${{ matrix.part }}
        run: .ci/run install && npx -y bun@1.4.5 run test long --shard="$SHARD"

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
