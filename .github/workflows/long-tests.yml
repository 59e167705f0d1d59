name: Long tests

on:
  schedule:
    - cron: "43 3 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Read the parts from the script's usage text
        id: list
        run: |
          parts=$(scripts/test.sh --help 2>&1 | sed -n 's/^parts: //p' | jq -ceR 'split(" ")')
          test -n "$parts"
          echo "parts=$parts" | tee -a "$GITHUB_OUTPUT"

  # The parts "unit" and "integration" cover the tier --all.
  test:
    name: ${{ matrix.part }}
    needs: parts
    runs-on: ubuntu-24.04
    # The tests need root on Debian. The labs create namespaces and cgroups, and virtual machines use the runner's KVM.
    container:
      image: debian:12
      options: --privileged --cgroupns=host --init
      volumes:
        - /tmp # the labs' engines cannot keep their data on the container's overlay file system
        - /lib/modules:/lib/modules:ro
        - /usr/share/miniconda:/usr/share/miniconda
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.parts) }}
    env:
      PART: ${{ matrix.part }}
    steps:
      - run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl git kmod libatomic1 libicu72 procps python3
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the released versions are built from the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Install micromamba
        run: |
          /usr/share/miniconda/bin/conda create -qy -p /opt/tools --override-channels -c conda-forge micromamba
          ln -s /opt/tools/bin/micromamba /usr/local/bin
      - run: scripts/test.sh --long "$PART"
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v6
        with:
          name: test-results-${{ matrix.part }}
          path: artifacts/test-results
