name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-24.04
    # The binary needs a C library as new as the one that it was linked with.
    container: debian:12
    timeout-minutes: 90
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libicu72 python3
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - name: Check that the tag names the version
        run: grep -F "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: scripts/release.sh
      - run: sh artifacts/packages/install.sh --client
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: artifacts/packages

  draft:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          home=$GITHUB_SERVER_URL/$GH_REPO tag=$GITHUB_REF_NAME
          gh release create "$tag" ./* --draft --verify-tag --title "swarmnet ${tag#v}" --notes \
            "[Install]($home/blob/$tag/docs/start/install.md) with \`RELEASE=$home/releases/download/$tag\`.
          Before an upgrade, read the [changelog]($home/blob/$tag/CHANGELOG.md)."
