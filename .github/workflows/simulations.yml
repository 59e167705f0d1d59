name: Simulations

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: First seed; random if empty

permissions:
  contents: read

jobs:
  simulate:
    name: ${{ matrix.simulation }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - {simulation: raft, seeds: 10000}
          - {simulation: cluster, seeds: 50}
          - {simulation: data, seeds: 300}
          - {simulation: deployment, seeds: 300}
    env:
      SIMULATION: ${{ matrix.simulation }}
      SEEDS: ${{ matrix.seeds }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Choose the first seed
        env:
          GIVEN: ${{ inputs.seed }}
        run: |
          # The fixed seeds of the tests are below this range.
          seed=${GIVEN:-$(shuf -n 1 -i 1000000-1000000000)}
          [[ $seed =~ ^[1-9][0-9]{0,9}$ ]] || { echo "the seed must be a positive integer" >&2; exit 2; }
          echo "SEED=$seed" >>"$GITHUB_ENV"
          echo "$SIMULATION: $SEEDS seeds from $seed, at commit $GITHUB_SHA" | tee -a "$GITHUB_STEP_SUMMARY"
      - name: Run the seeds
        shell: bash # with pipefail
        run: |
          mkdir -p artifacts
          run() { echo "To reproduce: $*"; env "$@"; }
          case $SIMULATION in
            raft) run scripts/simulation/simulate.sh --from "$SEED" --seeds "$SEEDS" ;;
            cluster) run "SEED=$SEED" "SEEDS=$SEEDS" scripts/test.sh ClusterSimulationTests.Every_seed ;;
            data) run "SEED=$SEED" "SEEDS=$SEEDS" scripts/test.sh DataSimulationTests.No_operation ;;
            deployment) run "SEED=$SEED" "SEEDS=$SEEDS" scripts/test.sh DeploymentSimulationTests.Every_guarantee ;;
          esac 2>&1 | tee artifacts/simulation.txt
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v6
        with:
          name: simulation-${{ matrix.simulation }}
          path: |
            artifacts/simulation.txt
            artifacts/test-results
