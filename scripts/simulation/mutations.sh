#!/usr/bin/env bash
# Checks that the simulations and the tests of the guarantees find bugs. Applies each patch in
# Orchestrator.Tests/Testdata/mutations to a scratch copy. Each of its checks must fail, and must pass without the patch.
#
#   scripts/simulation/mutations.sh            all
#   scripts/simulation/mutations.sh NAME…      some, named as the files without ".patch"
#
# The name selects a simulation: lifecycle-… (control plane and cluster), data-…, deployment-…, none for guarantee-…, or
# else Raft's. Each line "Test: FILTER" in the patch adds those tests; some need root and the packages of test.sh --all.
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

checks_of() { # checks_of NAME: simulations and test filters
  case $1 in guarantee-*) ;; lifecycle-* | data-* | deployment-*) echo "${1%%-*}" ;; *) echo raft ;; esac
  sed -n 's/^Test: //p' "$patches/$1.patch"
}

build() { # build CHECK
  case $1 in
    raft) scripts/testing/build.sh scripts/simulation ;;
    lifecycle | data | deployment) scripts/testing/build.sh $unit ;;
    *) scripts/testing/build.sh Orchestrator/Executable ;; # test.sh builds the rest
  esac
} >"$log" 2>&1

run_tests() { # run_tests FILTER: one test at a time, because a failure does not stop concurrent ones
  SWARMNET_TEST_SCALE=long dotnet test $unit/bin/Release/net11.0/Orchestrator.Tests.Unit.dll --filter "$1" \
    --settings $unit/unit.runsettings -- NUnit.StopOnError=true NUnit.NumberOfTestWorkers=0 \
    RunConfiguration.TreatNoTestsAsError=true
}

# Explicit seeds skip the check that all effects occur, which a patch can fail without breaking an invariant.
run_check() { # run_check CHECK
  case $1 in
    raft) dotnet scripts/simulation/bin/Release/net11.0/Simulation.dll --seeds "$raft_seeds" --stop --events 0 ;;
    lifecycle) run_tests '(ControlPlaneSimulationTests|ClusterSimulationTests)&TestCategory!=Long' ;;
    data) SEED=1 SEEDS=100 run_tests DataSimulationTests.No_operation_loses_data ;;
    deployment) SEED=1 SEEDS=20 run_tests DeploymentSimulationTests ;;
    *) SWARMNET_TEST_SCALE=all scripts/test.sh "$1" ;;
  esac
} >"$log" 2>&1

# A crashed run has no finding.
finding() { sed -n '/^FAILED/{p;q}; /Error Message:/{n;s/^ *//;p;q}' "$log" | cut -c -180 | grep .; }

judge() { # judge NAME CHECK: with the patch applied
  local message
  build "$2" || { echo "$1: DOES NOT COMPILE"; grep -m3 error "$log"; return 1; }
  if run_check "$2"; then echo "$1: NOT CAUGHT by $2"; return 1; fi
  message=$(finding) || { echo "$1: $2 CRASHED"; tail -5 "$log"; return 1; }
  echo "$1: caught by $2: $message"
}

for check in $(for name in "${names[@]}"; do checks_of "$name"; done | sort -u); do
  if ! build "$check" || ! run_check "$check"; then
    echo "$check FAILS WITHOUT A PATCH"
    finding || tail -20 "$log"
    exit 1
  fi
  echo "$check passes without a patch"
done

missed=0
for name in "${names[@]}"; do
  if git apply --whitespace=nowarn "$patches/$name.patch"; then
    is_missed=0
    for check in $(checks_of "$name"); do judge "$name" "$check" || is_missed=1; done
    missed=$((missed + is_missed))
    git apply -R --whitespace=nowarn "$patches/$name.patch"
  else
    echo "$name: DOES NOT APPLY"
    missed=$((missed + 1))
  fi
done
echo "${#names[@]} mutations, $missed missed"
((missed == 0))
