name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: scripts/test.sh
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: test-results
          path: artifacts/test-results

  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: sudo scripts/testing/need-packages.sh shellcheck pyflakes3 mypy
      - name: Install actionlint
        run: |
          "$CONDA/bin/conda" create -qy -p "$RUNNER_TEMP/tools" --override-channels -c conda-forge actionlint
          echo "$RUNNER_TEMP/tools/bin" >>"$GITHUB_PATH"
      - run: scripts/lint.sh
      - name: Check the packages for known vulnerabilities
        run: dotnet restore orchestrator.sln --force -p:NuGetAudit=true
