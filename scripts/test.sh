#!/usr/bin/env bash
# Builds and runs one tier of the tests (docs/internals/testing.md). The last line is "N passed, N failed, N skipped".
#
#   scripts/test.sh                  unit tests, a sample of seeds, two real daemons; any user, installs nothing
#   scripts/test.sh --all            adds slow tests, lint, the native binary, real engines, the browser and upgrades;
#                                    as root it installs the Debian packages that these need
#   scripts/test.sh --long [PART]    adds many seeds, chaos, installations, real machines and benchmarks; needs root
#   scripts/test.sh [TIER] FILTER    only the tests whose full name contains FILTER, on the managed build or on
#                                    SWARMNET_BINARY
#
# A test that lacks a prerequisite is skipped. With SWARMNET_TEST_STRICT=1 it fails instead.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_TieredPGO=0
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 # idle threads would spin on cores that other tests need
export DOTNET_EnableWriteXorExecute=0 # slows the start of every managed process

parts=(unit simulations seeds-1 seeds-2 raft-seeds integration labs-1 labs-2 labs-3 load operations generated-1
  generated-2 generated-3 soak chaos benchmarks database postgres-guides applications newest-engine installation
  tutorial machines machine-stack reboots machine-reboot)
tier=sample
case ${1:-} in --all | --long) tier=${1#--}; shift ;; esac
filter=${1:-}
if [[ $# -gt 1 || $filter == -* ]]; then
  printf 'usage: test.sh [--all|--long] [FILTER]\n       test.sh --long PART\nparts: %s\n' "${parts[*]}" >&2
  exit 2
fi
if [[ $tier == long && " ${parts[*]} " == *" $filter "* ]]; then parts=("$filter") filter=''; fi
export SWARMNET_TEST_SCALE=${SWARMNET_TEST_SCALE:-$tier}

# Benchmarks and the LongRun fixtures take their settings from bench.sh and chaos.sh.
if [[ $tier == long ]]; then
  eligible='TestCategory!=Benchmark&FullyQualifiedName!~LongRun.' hang_timeout=60m
else
  eligible='TestCategory!=Benchmark&TestCategory!=Long' hang_timeout=10m
fi

unit_workers=$(($(nproc) + 4)) # some tests wait for timers or processes

# shellcheck source=scripts/testing/steps.sh
source scripts/testing/steps.sh

install_prerequisites() {
  local packages=(docker.io pebble restic iptables nftables iproute2 conntrack busybox-static dnsmasq-base strace curl
    python3-msgpack prometheus nats-server chromium-headless-shell openssh-server wireguard-go wireguard-tools zsh fish
    python3-psycopg2 shellcheck pyflakes3 mypy binutils-{x86-64,aarch64}-linux-gnu)
  [[ $tier != long ]] || packages+=(debootstrap lego knot etcd-server etcd-client zookeeper
    python3-kazoo python3-grpcio)
  scripts/testing/need-packages.sh "${packages[@]}" || return
  # Ahead of the tests, whose timeouts leave no room for downloads.
  scripts/testing/oidc-provider/install.sh || return
  scripts/testing/otlp-receiver/install.sh || return
  ((EUID != 0)) || { scripts/lab-cache engine && scripts/lab-cache images; } || return
  if ((EUID == 0)) && command -v micromamba >/dev/null; then
    scripts/lab-cache tools
    scripts/lab-cache buildx
  fi
  if [[ $tier == long ]] && ((EUID == 0)); then
    scripts/lab-cache patroni || return
    scripts/lab-cache redis || return
  fi
  if [[ $tier == long ]] && ((EUID == 0)) && command -v micromamba >/dev/null; then
    scripts/lab-cache consul
    scripts/lab-cache mongo
    scripts/lab-cache oauth2-proxy
    local entry
    for entry in mongodb minio rabbitmq gitea django clients pitr; do scripts/lab-cache $entry || return; done
    for entry in postgres mariadb mysql mongodb; do scripts/lab-cache server $entry || return; done
  fi
}

build() { # build FOLDER: once per run
  local name=build-${1##*/}
  [[ -e $results/$name.txt ]] || required_step "$name" scripts/testing/build.sh "$1"
}

await_prerequisites() {
  [[ -z $prerequisites ]] || wait "$prerequisites"
  prerequisites=''
}

build_tests() {
  build "Orchestrator.Tests/$1"
  await_prerequisites
}

build_releases() { [[ -e $results/releases.txt ]] || step releases scripts/testing/build-releases.sh; }

# The native compiler is the longest step, so it starts as soon as the product is built, and runs beside other work.
start_native_build() {
  [[ -z $native_build && ! -e $results/native-build.txt ]] || return 0
  command -v gcc >/dev/null || await_prerequisites # publish.sh would need the lock of apt to install it
  step native-build nice -n 2 scripts/publish.sh &
  native_build=$!
  build Orchestrator/Executable
}

use_native_build() {
  start_native_build
  [[ -z $native_build ]] || wait "$native_build"
  native_build=''
  require_success native-build
  export SWARMNET_BINARY=$PWD/artifacts/swarmnet/swarmnet
}

# The proxy loads assemblies after it has dropped its privileges, and the clone may be in a private folder.
use_managed_build() {
  managed_copy=$(mktemp -d)
  cp Orchestrator/Executable/bin/Release/net11.0/{swarmnet,*.dll,*.json} "$managed_copy"
  chmod -R a+rX "$managed_copy"
  export SWARMNET_BINARY=$managed_copy/swarmnet
}

run() { # run PROJECT WORKERS LANE [CONDITION]
  local wrapper=(timeout --foreground 30m) options=()
  # The upper tiers download everything beforehand. Naming a test that hangs costs a message for every test.
  [[ $tier == sample ]] || wrapper=(scripts/isolated.sh) options=(--blame-hang-timeout "$hang_timeout")
  # No test reaches a public server, and each process that uses TLS would parse the public root certificates.
  [[ $tier != all && $1 != Unit ]] || wrapper+=(env SSL_CERT_FILE=/dev/null SSL_CERT_DIR=/nonexistent)
  [[ $3 != idle-* ]] || wrapper=(when_idle "${wrapper[@]}") options=() # waiting for the CPU is no hang
  if [[ $1 == Unit && -z $filter ]]; then options+=(--logger 'console;verbosity=minimal')
  else options+=(--logger 'console;verbosity=normal'); fi
  [[ $1 != Unit ]] || options+=(--settings Orchestrator.Tests/Unit/unit.runsettings)
  # The NUnit adapter silently drops a filter that selects more tests than its limit, 2000 by default.
  step "$3" "${wrapper[@]}" dotnet test "Orchestrator.Tests/$1/bin/Release/net11.0/Orchestrator.Tests.$1.dll" \
    --filter "${4:+($4)&}$eligible" --logger "trx;LogFileName=$3.trx" --results-directory "$results" "${options[@]}" -- \
    NUnit.AssemblySelectLimit=1000000 "NUnit.NumberOfTestWorkers=$2" "NUnit.TestOutputXml=$PWD/$results/$3"
}

run_unit() { # run_unit LANE [CONDITION]
  build_tests Unit
  run Unit $unit_workers "$@"
}

run_integration() { # run_integration LANE CONDITION: one fixture at a time
  build_tests Integration
  run Integration 0 "$@"
}

run_lanes() { # run_lanes GROUP CONDITION COUNT [FIRST LAST]: concurrently, all or some of COUNT balanced lanes
  local filters lane lanes=()
  build_tests Integration
  filters=$(scripts/testing/fixtures.py lanes "$1" "$3") || { step "$1" false; return; }
  for lane in $(seq "${4:-1}" "${5:-$3}"); do
    run_integration "$1-$lane" "$2&$(sed -n "${lane}p" <<<"$filters")" &
    lanes+=($!)
  done
  wait "${lanes[@]}"
}

# Linux shares the cores equally between sessions, whatever the priorities in them, so this needs a session of its own.
when_idle() { setsid -w sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' sh "$@"; }

run_sample() { run_unit unit 'TestCategory!=Slow'; }

run_filtered() {
  local files condition="FullyQualifiedName~$filter"
  files=$(scripts/testing/find-tests.sh "$filter" Unit Integration)
  # Without a match in the sources, the filter may still match the arguments of a test case.
  if [[ -z $files || $files == *Tests/Unit/* ]]; then run_unit unit "$condition"; fi
  [[ -z $files || $files == *Tests/Integration/* ]] || return 0
  build_tests Integration
  if [[ -n $files ]] && xargs grep -qF ReleasedVersion.Require <<<"$files"; then build_releases; fi
  if [[ -z ${SWARMNET_BINARY:-} ]] && ((EUID == 0)); then use_managed_build; fi
  run_integration integration "$condition"
}

run_all() {
  local busy=() concurrent='TestCategory!=Long&TestCategory!=Quiet'
  start_native_build
  build_tests Integration
  step lint when_idle scripts/lint.sh &
  run_lanes component "$concurrent&TestCategory=Component" 2 &
  busy+=($!)
  if [[ $tier != long ]]; then # a long run has separate parts for these
    run_unit unit 'FullyQualifiedName!~.Simulation.'
    # Simulations have no timeouts, so they can use the time in which the clusters wait.
    run_unit idle-simulations 'FullyQualifiedName~.Simulation.' &
  fi
  build_releases
  use_native_build
  wait "${busy[@]}"
  # CPU-bound work has ended before clusters of real daemons start, whose timeouts it would overrun.
  # The JIT's optimization would not pay off for the released versions and the test hosts (milliseconds, hexadecimal).
  DOTNET_TC_CallCountingDelayMs=FFFF run_lanes cluster "$concurrent&TestCategory!=Component" 4
  run_integration quiet 'TestCategory!=Long&TestCategory=Quiet'
  step fixture-times scripts/testing/fixtures.py check
}

# Not a test in a lane, because it downloads Debian's packages.
try_package() { scripts/package.sh --published && scripts/machines/try-package.sh artifacts/packages/*.deb; }

try_tutorial() { scripts/release.sh --published && scripts/machines/try-tutorial.sh artifacts/packages; }

# The main path again: build, deploy, update, rollback, prune, logs, exec, cp, volume move, backup and restore.
run_on_newest_engine() {
  local name condition=FullyQualifiedName~.LabTests.A_host_is_set_up
  for name in Tutorial PushedImageLab TaskAccessLab PodLab VolumeMoveLab ContainerBackup; do
    condition+="|FullyQualifiedName~.${name}Tests"
  done
  required_step newest-engine-download scripts/lab-cache newest-engine
  LAB_ENGINE=newest run_integration newest-engine "$condition"
}

run_part() {
  local other_seeds='TestCategory!=Seeds1&TestCategory!=Seeds2'
  case $1 in
    unit) run_unit "$1" "$other_seeds&FullyQualifiedName!~.Simulation." ;;
    simulations) run_unit "$1" "$other_seeds&FullyQualifiedName~.Simulation." ;;
    seeds-?) run_unit "$1" "TestCategory=Seeds${1#*-}" ;;
    raft-seeds) script_test "$1" scripts/simulation/simulate.sh --seeds 20000 ;;
    integration) run_all ;;
    *) run_native_part "$1" ;;
  esac
}

run_native_part() {
  local concurrent='TestCategory=Long&TestCategory!=Quiet' quiet='TestCategory=Long&TestCategory=Quiet'
  local database='FullyQualifiedName~.PostgresHaTests.|FullyQualifiedName~.A_replaced_host'
  local other='FullyQualifiedName!~.PostgresHaTests.&FullyQualifiedName!~.A_replaced_host'
  other+='&FullyQualifiedName!~.Integration.Applications.'
  local guides='FullyQualifiedName~.PointInTimeTests.|FullyQualifiedName~.PostgresUpgradeTests.'
  other+='&FullyQualifiedName!~.PointInTimeTests.&FullyQualifiedName!~.PostgresUpgradeTests.'
  local short='FullyQualifiedName~.A_short_' operations='FullyQualifiedName~.Operations.&FullyQualifiedName!~.A_short_'
  start_native_build
  case $1 in labs-? | benchmarks | installation) build_releases ;; esac
  await_prerequisites
  use_native_build
  case $1 in
    labs-?) run_lanes long "$concurrent" 12 $((${1#*-} * 4 - 3)) $((${1#*-} * 4)) ;;
    load) run_integration "$1" "$quiet&(FullyQualifiedName!~.Operations.|$short)&FullyQualifiedName!~.Soak.&$other" ;;
    operations) run_integration "$1" "$quiet&$operations&FullyQualifiedName!~.Generated.&$other" ;;
    generated-?)
      SWARMNET_OPERATIONS_SEEDS=$(seq -s, $((${1#*-} * 4 - 3)) $((${1#*-} * 4))) \
        run_integration "$1" "$quiet&$operations&FullyQualifiedName~.Generated." ;;
    database) run_integration "$1" "$quiet&($database)" ;;
    postgres-guides) run_integration "$1" "$quiet&($guides)" ;;
    applications) run_integration "$1" "$quiet&FullyQualifiedName~.Integration.Applications." ;;
    newest-engine) run_on_newest_engine ;;
    soak) run_integration "$1" "$quiet&FullyQualifiedName~.Soak." ;;
    chaos)
      script_test chaos scripts/chaos.sh
      script_test chaos-rounds scripts/chaos.sh --rounds 15 --managers 5 ;;
    benchmarks) script_test "$1" scripts/bench.sh --smoke ;;
    installation)
      script_test package-installation try_package
      script_test git-installation scripts/machines/try-package.sh "$PWD"
      script_test firewalls scripts/machines/try-firewalls.sh "$SWARMNET_BINARY"
      script_test machine-commands scripts/machines/try-machine-commands.sh "$SWARMNET_BINARY" ;;
    tutorial) script_test "$1" try_tutorial ;;
    machines) script_test "$1" scripts/machines/try-machines.sh "$SWARMNET_BINARY" ;;
    machine-stack) script_test "$1" scripts/machines/try-stack.sh "$SWARMNET_BINARY" ;;
    reboots) script_test "$1" scripts/machines/try-reboots.sh "$SWARMNET_BINARY" ;;
    machine-reboot) script_test "$1" scripts/machines/try-machine-reboot.sh "$SWARMNET_BINARY" ;;
  esac
}

prerequisites='' native_build='' managed_copy=''
trap 'wait; rm -rf "$managed_copy"' EXIT
echo "building; the output of each step goes to $results"
if [[ $tier != sample ]]; then
  step prerequisites install_prerequisites &
  prerequisites=$!
fi
if [[ -n $filter ]]; then
  run_filtered
elif [[ $tier == long ]]; then
  for part in "${parts[@]}"; do run_part "$part"; done
else
  "run_$tier"
fi
wait
report
