name: Soaks

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  soak:
    name: soak (${{ matrix.soak }})
    runs-on: ubuntu-24.04
    # Debian 12 has the reference server, Redis 7.0. The soaks mount disks, filter packets and create namespaces.
    container:
      image: node:26-bookworm
      options: --init --privileged
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        # Each duration gives every file of the soak a turn.
        include:
          - { soak: application, minutes: 60 }
          - { soak: embedded, minutes: 30 }
          - { soak: bucket, minutes: 30 }
          - { soak: simulator, minutes: 120 }
          - { soak: fuzzing, minutes: 180 }
          - { soak: kills, minutes: 120 }
          - { soak: variants, minutes: 180 }
          - { soak: deploy, minutes: 30 }
          - { soak: platforms, minutes: 45 }
          - { soak: large, minutes: 240 }
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # the upgrade test builds an earlier release
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run install soak
      - env:
          SOAK: ${{ matrix.soak }}
          MINUTES: ${{ matrix.minutes }}
        run: npx -y bun@1.5.0 run soak "$SOAK" --minutes "$MINUTES"
