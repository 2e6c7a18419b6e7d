# Publishes a release when a version tag is pushed. docs/contributors/releasing.md lists what it needs.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Check that the tag is the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      # npm would refuse to publish an older version as `latest`.
      - name: Check that no newer version has a tag
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          tags=$(gh api --paginate "repos/$GITHUB_REPOSITORY/tags" --jq '.[].name')
          test "$GITHUB_REF_NAME" = "$(grep -E '^v[0-9.]+$' <<<"$tags" | sort --version-sort | tail -n 1)"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run install
      - run: npx -y bun@1.5.0 run release --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: build/release
          if-no-files-found: error

  ci:
    uses: ./.github/workflows/ci.yml

  # Runs the very files that are published.
  smoke:
    needs: build
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: linux-x64, os: ubuntu-24.04 }
          - { target: linux-arm64, os: ubuntu-24.04-arm }
          - { target: darwin-arm64, os: macos-latest }
          - { target: windows-x64, os: windows-latest }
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
          name: release
          path: release
      - run: mkdir bin && tar -xzf release/slotmesh-*-${{ matrix.target }}.tar.gz --strip-components=1 -C bin
      - run: node .ci/smoke.mjs release/slotmesh-*.tgz bin/slotmesh*

  # Each architecture builds its image on a runner of its own, so nothing is emulated.
  images:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, os: ubuntu-24.04 }
          - { arch: arm64, os: ubuntu-24.04-arm }
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build and run the image of one architecture
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-${{ matrix.arch }}"
          docker build --tag "$image" --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$image" --version
          docker save --output "${{ matrix.arch }}.tar" "$image"
      - uses: actions/upload-artifact@v6
        with:
          name: image-${{ matrix.arch }}
          path: ${{ matrix.arch }}.tar
          if-no-files-found: error

  # The remaining jobs publish, one after another. npm comes first, because it is the most likely to refuse.
  package:
    needs: [smoke, ci, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    permissions:
      id-token: write # signs the provenance statement, and logs in as a trusted publisher
    steps:
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v7
        with:
          name: release
      # The registry may scan a version before it serves it. A repeated job finds the package that it has published.
      - name: Publish the package, and wait until the registry serves it
        run: |
          integrity="sha512-$(openssl dgst -sha512 -binary slotmesh-*.tgz | base64 --wrap=0)"
          is_served() { [ "$(npm view --prefer-online "slotmesh@${GITHUB_REF_NAME#v}" dist.integrity)" = "$integrity" ]; }
          is_served || npm publish ./slotmesh-*.tgz --provenance --access public
          until is_served; do sleep 30; done

  image:
    needs: package
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: image-*
          merge-multiple: true
      - name: Push both architectures, and combine them under one name
        env:
          TOKEN: ${{ github.token }}
        run: |
          name="ghcr.io/${GITHUB_REPOSITORY,,}"
          image="$name:${GITHUB_REF_NAME#v}"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for arch in amd64 arm64; do
            docker load --input "$arch.tar"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" --tag "$name:latest" "$image-amd64" "$image-arm64"

  # The GitHub release announces the version, so it comes last. `gh` keeps it a draft until every file is uploaded.
  files:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - name: Push the tag of the prebuilt tree
        run: |
          gh auth setup-git
          git --git-dir=prebuilt.git push --tags "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - name: Create the release
        run: >-
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "slotmesh ${GITHUB_REF_NAME#v}"
          --notes-file NOTES.md slotmesh-* SHA256SUMS
