# Publishes a release when a version tag is pushed. docs/contributors/releasing.md lists the owner's steps.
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
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - name: Check that the tag is the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      # npm would refuse to publish an older version as `latest`, after the other jobs had published their parts.
      - name: Check that no newer version has a tag
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          tags=$(gh api --paginate "repos/$GITHUB_REPOSITORY/tags" --jq '.[].name')
          test "$GITHUB_REF_NAME" = "$(grep -E '^v[0-9.]+$' <<<"$tags" | sort --version-sort | tail -n 1)"
      - run: npx -y bun@1.4.5 run release --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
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
          node-version: 20
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: release
      - run: mkdir bin && tar -xzf release/slotmesh-*-${{ matrix.target }}.tar.gz --strip-components=1 -C bin
      - run: node .ci/smoke.mjs release/slotmesh-*.tgz bin/slotmesh*

  # The files, the package and the images are independent, so that a failed job can be repeated alone.
  files:
    needs: [smoke, ci]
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

  package:
    needs: [smoke, ci]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      id-token: write # signs the provenance statement, and logs in as a trusted publisher
    steps:
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Publish the package
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }} # only the first release needs it
        run: |
          registry=$(npm config get registry)
          if [ -n "$NPM_TOKEN" ]; then npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"; fi
          npm publish ./slotmesh-*.tgz --provenance --access public

  # Each architecture builds its image on a runner of its own, so nothing is emulated.
  images:
    needs: [smoke, ci]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, os: ubuntu-24.04 }
          - { arch: arm64, os: ubuntu-24.04-arm }
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build, run and push the image of one architecture
        env:
          TOKEN: ${{ github.token }}
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-${{ matrix.arch }}"
          docker build --tag "$image" --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$image" --version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker push "$image"

  image:
    needs: images
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
    steps:
      - name: Combine both architectures under one name
        env:
          TOKEN: ${{ github.token }}
        run: |
          name="ghcr.io/${GITHUB_REPOSITORY,,}"
          image="$name:${GITHUB_REF_NAME#v}"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker buildx imagetools create --tag "$image" --tag "$name:latest" "$image-amd64" "$image-arm64"
