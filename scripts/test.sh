#!/usr/bin/env bash
# Builds and runs one tier of the tests (docs/internals/testing.md). The last line is "N passed, N failed, N skipped".
#
#   scripts/test.sh                  in-process tests, a sample of seeds, a few real daemons; any user, installs nothing
#   scripts/test.sh --all            adds lint, the native binary, real engines and networks, the browser and upgrades;
#                                    as root it installs the Debian packages that these need
#   scripts/test.sh --long           adds many seeds, chaos, installations, real machines and benchmarks; needs root
#   scripts/test.sh [TIER] FILTER    only the tests whose full name contains FILTER
#
# A test that lacks a prerequisite is skipped. With SWARMNET_TEST_STRICT=1 it fails instead.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_TieredPGO=0
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 # idle threads would spin on cores that other tests need

tier=sample
case ${1:-} in --all | --long) tier=${1#--}; shift ;; esac
filter=${1:-}
[[ $# -le 1 && $filter != -* ]] || { echo "usage: test.sh [--all|--long] [FILTER]" >&2; exit 2; }
export SWARMNET_TEST_SCALE=${SWARMNET_TEST_SCALE:-$tier}

# Benchmarks and the LongRun fixtures take their settings from bench.sh and chaos.sh.
if [[ $tier == long ]]; then
  eligible='TestCategory!=Benchmark&FullyQualifiedName!~LongRun.' hang_timeout=60m
else
  eligible='TestCategory!=Benchmark&TestCategory!=Long' hang_timeout=10m
fi

results=artifacts/test-results
rm -rf $results; mkdir -p $results; touch $results/failed-steps

step() { # step NAME COMMAND...: records the output, the time and a failure, for the report
  local began=$SECONDS outcome=ok
  "${@:2}" >"$results/$1.txt" 2>&1 || { outcome=FAILED; echo "$1" >>$results/failed-steps; }
  printf '%6d s  %s, from %d s: %s\n' $((SECONDS - began)) "$1" "$began" $outcome
}

require_success() { if grep -qx "$1" $results/failed-steps; then cat "$results/$1.txt"; exit 1; fi; }

required_step() {
  step "$@"
  require_success "$1"
}

# A test belongs to the first lane that has a matching condition, so each runs exactly once.
declare -A filters
unclaimed=
lane() { # lane NAME CONDITION...: a part of the full name, or TestCategory=CATEGORY
  local condition any='' before=$unclaimed
  for condition in "${@:2}"; do
    case $condition in
      *=*) any+="|$condition" unclaimed+="&${condition/=/!=}" ;;
      *) any+="|FullyQualifiedName~$condition" unclaimed+="&FullyQualifiedName!~$condition" ;;
    esac
  done
  filters[$1]="(${any:1})$before"
}
lane alone OverlayLossTests LoadedClusterTests SilenceTests TutorialTests Operations.OperationsTests
lane engines Integration.{,DockerRuntime,DockerStreams,DockerNetworks}LabTests
# The next four run at once, and are filled to take about equally long.
lane upgrades Integration.{ReleasedData,Upgrade,VolumeUpgrade,NetworkUpgrade,ProductionUpgrade,Recovery}Tests \
  Page.PageTests {Gateway,ClusterEngine,TaskAccess}LabTests
lane applications Integration.{Application,StacksLab,Durability}Tests TaskSocketLabTests OldestEngineTests \
  {Namespace,SecurityContext,PushedImage,PortInference,VolumeMove}LabTests \
  Chaos.ChaosTests Page.{TeamPage,Terminal}Tests
lane labs TestCategory=Lab
lane daemons Tests.Integration
filters[unit]=${unclaimed:1}
filters[networks]="${filters[labs]}&FullyQualifiedName!~Tests.Integration"
filters[labs]+='&FullyQualifiedName~Tests.Integration'
filters[smoke]=TestCategory=Smoke
filters[filtered]="FullyQualifiedName~$filter"

run() { # run LANE [WORKERS]: without workers, fixtures run one at a time
  local isolation=()
  [[ $tier == sample ]] || isolation=(scripts/isolated.sh) # the other tiers download everything beforehand
  # The NUnit adapter silently drops a filter that selects more tests than its limit, 2000 by default.
  step "$1" "${isolation[@]}" dotnet test Orchestrator.Tests/bin/Release/net10.0/Orchestrator.Tests.dll \
    --filter "${filters[$1]}&$eligible" --logger "trx;LogFileName=$1.trx" --logger "console;verbosity=normal" \
    --results-directory $results --blame-hang-timeout $hang_timeout -- NUnit.AssemblySelectLimit=1000000 \
    "NUnit.NumberOfTestWorkers=${2:-0}" "NUnit.TestOutputXml=$PWD/$results/$1"
}

# The server collector's threads wait for each other when other processes occupy the cores. A nursery of 64 MB
# (hexadecimal) saves collections in the simulations.
# Tests that block a pool thread must not delay the others: the pool starts with 16 (hexadecimal 10) threads.
run_unit() {
  DOTNET_gcServer=0 DOTNET_GCgen0size=4000000 DOTNET_ThreadPool_ForceMinWorkerThreads=10 run unit $(($(nproc) + 1))
}

install_prerequisites() {
  local packages=(docker.io pebble restic iptables nftables iproute2 conntrack busybox-static dnsmasq-base python3-msgpack strace curl
    prometheus nats-server chromium-headless-shell openssh-server wireguard-go wireguard-tools zsh fish shellcheck pyflakes3 mypy)
  command -v npm >/dev/null || packages+=(npm)
  [[ $tier != long ]] || packages+=(debootstrap etcd-server etcd-client zookeeper python3-kazoo)
  scripts/testing/need-packages.sh "${packages[@]}" || return
  # Ahead of the tests, whose timeouts leave no room for downloads.
  if command -v npm >/dev/null; then scripts/testing/oidc-provider/install.sh || return; fi
  ((EUID != 0)) || { scripts/lab-cache engine && scripts/lab-cache images; } || return
  if ((EUID == 0)) && command -v micromamba >/dev/null; then scripts/lab-cache tools; fi
  if [[ $tier == long ]] && ((EUID == 0)) && command -v micromamba >/dev/null; then scripts/lab-cache consul; fi
}

# Parts of the native build use one core, so it starts first and runs beside other work.
start_native_build() {
  command -v gcc >/dev/null || wait "$prerequisites" # publish.sh would need the lock of apt to install it
  step native-build nice -n 2 scripts/publish.sh &
  native_build=$!
}

await_native_build() {
  wait "$native_build"
  require_success native-build
  export SWARMNET_BINARY=$PWD/artifacts/swarmnet/swarmnet
}

filter_needs_releases() {
  local file fixture
  while read -r file; do
    fixture=${file%.cs} fixture=${fixture//\//.}
    [[ $fixture != *"$filter"* && $filter != *"${fixture##*.}"* ]] || return 0
    [[ $(grep -oP 'public (async Task|Task|void) \K\w+' "$file") != *"$filter"* ]] || return 0
  done < <(grep -rl --include '*Tests.cs' ReleasedVersion.Require Orchestrator.Tests/Integration)
  return 1
}

# Linux shares the cores equally between sessions, whatever the priorities in them, so this needs a session of its own.
when_idle() { setsid -w sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' sh "$@"; }

run_all() {
  # CPU-bound work ends before clusters of real daemons start, whose timeouts it would overrun. Lint only takes idle
  # time, most of which is in the last lane.
  step lint when_idle scripts/lint.sh &
  run_unit & local busy=($!)
  { step released-builds scripts/testing/build-releases.sh; run engines; run networks; } & busy+=($!)
  await_native_build
  wait "${busy[@]}"
  run labs & busy=($!)
  run daemons & busy+=($!)
  run upgrades & busy+=($!)
  run applications
  wait "${busy[@]}"
  # These tests count single lost requests or use the default timeouts, so they need a quiet machine.
  run alone
  wait
}

# Not a test in a lane, because it downloads Debian's packages.
try_package() { scripts/package.sh --published && scripts/machines/try-package.sh artifacts/packages/*.deb; }

run_long() {
  step raft-seeds scripts/simulation/simulate.sh --seeds 20000
  step chaos scripts/chaos.sh
  step chaos-rounds scripts/chaos.sh --peer swarmnet --minutes 1
  step benchmarks scripts/bench.sh --smoke
  step package-installation try_package
  step git-installation scripts/machines/try-package.sh "$PWD"
  step machine-commands scripts/machines/try-machine-commands.sh "$SWARMNET_BINARY"
  step machines scripts/machines/try-machines.sh "$SWARMNET_BINARY"
}

count() { # count COUNTER [LANE]
  find $results -maxdepth 1 -name "${2:-*}.trx" -exec grep -hoP "<Counters[^>]* $1=\"\K\d+" {} + |
    awk '{ sum += $1 } END { print sum + 0 }'
}

report() {
  local name passed failed skipped
  passed=$(count passed) failed=$(($(count executed) - passed)) skipped=$(($(count total) - $(count executed)))
  echo "slowest fixtures:"
  scripts/testing/slowest-fixtures.py $results/*/Orchestrator.Tests.xml || true
  echo "$SECONDS s in all"
  grep -h -A5 'outcome="NotExecuted"' $results/*.trx | sed -nE 's/.*<Message>([^<]*).*/skipped: \1/p' |
    sort | uniq -c || true
  while read -r name; do
    echo "$name failed; full output: $results/$name.txt"
    if (($(count failed "$name"))); then
      awk '/^  (Passed|Skipped|Failed) /{ show = /^  Failed /; lines = 0 } show && lines++ < 25' "$results/$name.txt" |
        cut -c -400
    else # lint, a script or a crashed test host counts as one failure
      tail -n 40 "$results/$name.txt"
      failed=$((failed + 1))
    fi
  done <$results/failed-steps
  # Repeated last, for readers who get only the end of the output.
  sed 's/^/failed step: /' $results/failed-steps
  grep -h -A2 '^  Failed .*\]$' $results/*.txt | grep -v '^  Error Message:$\|^--$' | cut -c -200 || true
  if [[ ${SWARMNET_TEST_STRICT:-} == 1 ]] && ((skipped)); then
    echo "SWARMNET_TEST_STRICT=1: skipped tests count as failed"
    failed=$((failed + skipped)) skipped=0
  fi
  ((passed + failed)) || echo "no test ran"
  echo "$passed passed, $failed failed, $skipped skipped"
  ((passed > 0 && failed == 0))
}

trap wait EXIT # lanes that are still running when a build fails
echo "building; the output of each step goes to $results"
if [[ $tier != sample ]]; then
  step prerequisites install_prerequisites &
  prerequisites=$!
  start_native_build
fi
required_step build dotnet build Orchestrator.Tests -c Release -v q
[[ $tier == sample ]] || wait "$prerequisites"
if [[ -n $filter ]]; then
  [[ $tier == sample ]] || await_native_build
  if filter_needs_releases; then required_step released-builds scripts/testing/build-releases.sh; fi
  run filtered
elif [[ $tier == sample ]]; then
  run smoke &
  run_unit
  wait
else
  run_all
  [[ $tier != long ]] || run_long
fi
report
