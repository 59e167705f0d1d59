#!/usr/bin/env bash
# Checks that the simulations find bugs. Applies each patch in Orchestrator.Tests/Testdata/mutations to a scratch copy,
# and runs seeds until one fails. The same seeds must pass without the patch.
#
#   scripts/simulation/mutations.sh            all
#   scripts/simulation/mutations.sh NAME…      some, named as the files without ".patch"
#
# The name selects the simulation: lifecycle-… (control plane and cluster), data-…, deployment-…, or else Raft's.
# Exit code 1: an unpatched run failed, or a patch was not caught, does not apply or does not compile.
set -euo pipefail
cd "$(dirname "$0")/../.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
patches=Orchestrator.Tests/Testdata/mutations unit=Orchestrator.Tests/Unit
raft_seeds=${MOST_SEEDS:-2000}

names=("$@")
(($#)) || mapfile -t names < <(basename -s .patch $patches/*.patch)
for name in "${names[@]}"; do
  [[ -f $patches/$name.patch ]] || { echo "$name: there is no such patch" >&2; exit 1; }
done
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
log=$scratch/log
tar --exclude=bin --exclude=obj --exclude=artifacts --exclude=.git -cf - . | tar -C "$scratch" -xf -
cd "$scratch"

simulation_of() { case $1 in lifecycle-* | data-* | deployment-*) echo "${1%%-*}" ;; *) echo raft ;; esac; }

build() { # build SIMULATION
  if [[ $1 == raft ]]; then scripts/testing/build.sh scripts/simulation; else scripts/testing/build.sh $unit; fi
} >"$log" 2>&1

run_tests() { # run_tests FILTER: one test at a time, because a failure does not stop concurrent ones
  SWARMNET_TEST_SCALE=long dotnet test $unit/bin/Release/net10.0/Orchestrator.Tests.Unit.dll --filter "$1" \
    --settings $unit/unit.runsettings -- NUnit.StopOnError=true NUnit.NumberOfTestWorkers=0 \
    RunConfiguration.TreatNoTestsAsError=true
}

# Explicit seeds skip the check that all effects occur, which a patch can fail without breaking an invariant.
simulate() { # simulate SIMULATION
  case $1 in
    raft) dotnet scripts/simulation/bin/Release/net10.0/Simulation.dll --seeds "$raft_seeds" --stop --events 0 ;;
    lifecycle) run_tests '(ControlPlaneSimulationTests|ClusterSimulationTests)&TestCategory!=Long' ;;
    data) SEED=1 SEEDS=100 run_tests DataSimulationTests.No_operation_loses_data ;;
    deployment) SEED=1 SEEDS=20 run_tests DeploymentSimulationTests ;;
  esac
} >"$log" 2>&1

# A crashed simulation has no finding.
finding() { sed -n '/^FAILED/{p;q}; /Error Message:/{n;s/^ *//;p;q}' "$log" | cut -c -180 | grep .; }

judge() { # judge NAME SIMULATION: with the patch applied
  local message
  build "$2" || { echo "$1: DOES NOT COMPILE"; grep -m3 error "$log"; return 1; }
  if simulate "$2"; then echo "$1: NOT CAUGHT"; return 1; fi
  message=$(finding) || { echo "$1: THE SIMULATION CRASHED"; tail -5 "$log"; return 1; }
  echo "$1: caught: $message"
}

declare -A passes_unpatched
missed=0
for name in "${names[@]}"; do
  simulation=$(simulation_of "$name")
  if [[ -z ${passes_unpatched[$simulation]:-} ]]; then
    if ! build "$simulation" || ! simulate "$simulation"; then
      echo "the $simulation simulation FAILS WITHOUT A PATCH"
      finding || tail -20 "$log"
      exit 1
    fi
    echo "the $simulation simulation passes without a patch"
    passes_unpatched[$simulation]=1
  fi
  if git apply --whitespace=nowarn "$patches/$name.patch"; then
    judge "$name" "$simulation" || missed=$((missed + 1))
    git apply -R --whitespace=nowarn "$patches/$name.patch"
  else
    echo "$name: DOES NOT APPLY"
    missed=$((missed + 1))
  fi
done
echo "${#names[@]} mutations, $missed missed"
((missed == 0))
