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

  # The three jobs below are independent, so that a failed one can be repeated alone.
  files:
    needs: [build, ci]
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
    needs: [build, ci]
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

  image:
    needs: [build, ci]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: image
        uses: docker/metadata-action@v5
        with:
          images: ghcr.io/${{ github.repository }}
          tags: type=semver,pattern={{version}}
      - uses: docker/build-push-action@v6
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ steps.image.outputs.tags }}
          labels: ${{ steps.image.outputs.labels }}
