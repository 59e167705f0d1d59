#!/usr/bin/env bash
# Proves that the simulations find bugs: puts one deliberate bug after the other into a scratch copy, and runs seeds until one
# fails. The bugs are patches in Orchestrator.Tests/Testdata/mutations, each beginning with what it breaks; those named lifecycle-…
# are for the simulations of the control plane and of whole clusters, and those named data-… for that of volumes and
# backups, and those named deployment-… for that of deployments.
# These simulations are tests. The other patches are for the simulation of the consensus.
#
#   scripts/simulation/mutations.sh            all
#   scripts/simulation/mutations.sh NAME…      some, named as the files without ".patch"
#
# Says "caught after N seeds" or "NOT CAUGHT" for each. Exit code 1 when one was not caught, does not apply any more, or does not
# compile: then the patch is mended, or the simulation is.
set -euo pipefail
cd "$(dirname "$0")/../.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
root=$PWD
patches=$root/Orchestrator.Tests/Testdata/mutations
most_seeds=${MOST_SEEDS:-2000}
lifecycle_tests='(ControlPlaneSimulationTests|ClusterSimulationTests)&TestCategory!=Long'
data_tests='DataSimulationTests.No_operation_loses_data'
export SWARMNET_TEST_SCALE=long

names=("$@")
[ $# -gt 0 ] || mapfile -t names < <(cd "$patches" && ls ./*.patch | sed -E 's|^\./||; s|\.patch$||')
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# What scripts/simulation/Simulation.csproj compiles, and nothing else.
copy() {
  rm -rf "$scratch/tree"
  mkdir -p "$scratch/tree"
  tar -C "$root" --exclude=bin --exclude=obj -cf - Orchestrator/Raft/Algorithm Orchestrator/Core/Primitives \
    Orchestrator.Tests/Unit/Simulation/Raft scripts/simulation Directory.Build.props Directory.Packages.props global.json |
    tar -C "$scratch/tree" -xf -
}

try() {
  local name=$1 patch=$patches/$1.patch log=$scratch/$1.log
  [ -f "$patch" ] || { echo "$name: there is no such patch"; return 1; }
  copy
  (cd "$scratch/tree" && git apply --whitespace=nowarn "$patch") 2>"$log" ||
    { echo "$name: DOES NOT APPLY any more"; cat "$log"; return 1; }
  dotnet build "$scratch/tree/scripts/simulation" -c Release -v q -o "$scratch/out" >"$log" 2>&1 ||
    { echo "$name: DOES NOT COMPILE"; grep -m3 error "$log"; return 1; }
  if dotnet "$scratch/out/Simulation.dll" --seeds "$most_seeds" --stop --events 0 >"$log" 2>&1; then
    echo "$name: NOT CAUGHT in $most_seeds seeds"
    return 1
  fi
  local last
  last=$(tail -1 "$log")
  [[ $last =~ ^([0-9]+)\ seeds,\ [0-9]+\ failed$ ]] || { echo "$name: the simulation ended by itself"; tail -5 "$log"; return 1; }
  echo "$name: caught after ${BASH_REMATCH[1]} seeds: $(grep -m1 FAILED "$log" | cut -c8-180)"
}

passing=''

run_tests() { # run_tests FILTER LOG [OPTION]
  dotnet test "$scratch/whole/Orchestrator.Tests/Unit" -c Release "${@:3}" --filter "$1" -- NUnit.StopOnError=true >"$2" 2>&1
}

try_tests() {
  local name=$1 filter=$2 patch=$patches/$1.patch log=$scratch/$1.log tree=$scratch/whole caught=1
  [ -f "$patch" ] || { echo "$name: there is no such patch"; return 1; }
  if [ ! -d "$tree" ]; then
    mkdir "$tree"
    tar -C "$root" --exclude=bin --exclude=obj --exclude=artifacts --exclude=.git -cf - . | tar -C "$tree" -xf -
  fi
  # A test that fails without the patch would count as a catch.
  if [[ $passing != *"<$filter>"* ]]; then
    run_tests "$filter" "$log" || { echo "$name: THE TESTS FAIL WITHOUT IT"; tail -5 "$log"; return 1; }
    passing+="<$filter>"
  fi
  (cd "$tree" && git apply --whitespace=nowarn "$patch") 2>"$log" ||
    { echo "$name: DOES NOT APPLY any more"; cat "$log"; return 1; }
  if ! dotnet build "$tree/Orchestrator.Tests/Unit" -c Release -v q >"$log" 2>&1; then
    echo "$name: DOES NOT COMPILE"
    grep -m3 error "$log"
  elif run_tests "$filter" "$log" --no-build; then
    echo "$name: NOT CAUGHT"
  else
    caught=0
    echo "$name: caught: $(grep -m1 -A1 'Error Message' "$log" | tail -1 | cut -c1-180)"
  fi
  (cd "$tree" && git apply -R --whitespace=nowarn "$patch")
  return $caught
}

missed=0
for name in "${names[@]}"; do
  case $name in
    lifecycle-*) try_tests "$name" "$lifecycle_tests" ;;
    data-*) try_tests "$name" "$data_tests" ;;
    deployment-*) SWARMNET_TEST_SCALE=all try_tests "$name" DeploymentSimulationTests ;;
    *) try "$name" ;;
  esac || missed=$((missed + 1))
done
echo "${#names[@]} mutations, $missed missed"
[ "$missed" -eq 0 ]
