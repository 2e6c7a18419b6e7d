name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
  workflow_call: # release.yml runs this workflow before it publishes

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
      image: node:26-bookworm
      options: --init --privileged
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        # Together, these arguments of .ci/run cover every test once.
        part:
          - check unit sim
          - conformance no-tricks compatibility model
          - e2e
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # the upgrade test builds an earlier release
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ matrix.part }}

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npx -y bun@1.5.0 run audit

  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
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
        os: [macos-latest, windows-latest, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          sparse-checkout: .ci
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v7
        with:
          name: package
      - run: node .ci/smoke.mjs slotmesh-*.tgz
