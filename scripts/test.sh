#!/usr/bin/env bash
# Runs every test. As root it first installs what the tests of real engines and networks need (Debian packages);
# without root, or without them, those tests are skipped and counted as skipped. So are the tests of upgrades in a clone
# that lacks the commits of the released versions: their binaries are built from the history, once.
#
#   scripts/test.sh             everything
#   scripts/test.sh FILTER      only tests whose full name contains FILTER
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

releases=(34b414c e38a8a5)
results=artifacts/test-results
rm -rf "$results"; mkdir -p "$results"

scripts/need-packages.sh docker.io iptables nftables iproute2 conntrack busybox-static dnsmasq-base python3-msgpack \
  strace curl prometheus chromium shellcheck

check_scripts() {
  local exempt=(scripts/{chaos.sh,lab,mutations.sh,publish.sh,quickstart.sh,test.sh,try-package.sh})
  command -v shellcheck >/dev/null || { echo "shellcheck is not installed: scripts are not checked"; return; }
  grep -rlIzP '\A#!.*\b(ba)?sh\b' .ci scripts samples | grep -vxFf <(printf '%s\n' "${exempt[@]}") | xargs shellcheck
}

fill_lab_cache() { # ahead of the tests, whose time limits leave no room for downloads
  [ "$(id -u)" = 0 ] || return 0
  { scripts/lab-cache engine && scripts/lab-cache images; } >/dev/null ||
    echo "Debian 13's packages could not be fetched: the tests that need them will fail"
}

build_release() { # build_release COMMIT
  local program=artifacts/released/$1/swarmnet source
  [ ! -x "$program" ] || return 0
  [ "$(uname -m)" = x86_64 ] || { echo "no released version for $(uname -m): upgrades are not tested"; return 0; }
  git cat-file -e "$1^{commit}" 2>/dev/null || { echo "no commit $1 here: upgrades from it are not tested"; return 0; }
  echo "building the released version $1"
  source=$(mktemp -d)
  git archive "$1" | tar x -C "$source"
  # Neither compiled ahead of time nor trimmed: that would take longer than the tests that run it.
  dotnet publish "$source/Orchestrator" -c Release -r linux-x64 -o "$source/out" -v q -p:RunAnalyzers=false \
    -p:PublishAot=false -p:PublishTrimmed=false -p:PublishReadyToRun=false -p:PublishReadyToRunComposite=false &&
    install -D "$source/out/swarmnet" "$program"
  rm -rf "$source"
  [ -x "$program" ]
}

timed() { # timed NAME COMMAND ...
  local began=$SECONDS code=0
  "${@:2}" || code=$?
  printf '%6d s  %s, from %d s\n' $((SECONDS - began)) "$1" "$began" >>"$results/times"
  return $code
}

build_releases() {
  local commit
  for commit in "${releases[@]}"; do timed "build of $commit" build_release "$commit" || status=$?; done
}

make_binary() {
  timed "native build" scripts/publish.sh
  export SWARMNET_BINARY=$PWD/artifacts/swarmnet/swarmnet
}

# A test belongs to the first lane that has a matching condition, so each runs exactly once.
declare -A filters
unclaimed=
lane() { # lane NAME CONDITION ...: a part of the full name, or TestCategory=CATEGORY
  local condition any='' before=$unclaimed
  for condition in "${@:2}"; do
    case $condition in
      *=*) any+="|$condition" unclaimed+="&${condition/=/!=}" ;;
      *) any+="|FullyQualifiedName~$condition" unclaimed+="&FullyQualifiedName!~$condition" ;;
    esac
  done
  filters[$1]="(${any:1})$before"
}
lane alone OverlayLossTests LoadedClusterTests
lane engines Integration.{,DockerRuntime,DockerStreams,DockerNetworks}LabTests
lane upgrades ReleasedDataTests UpgradeTests
lane applications Integration.ApplicationTests ComposeFilesLabTests OldestEngineTests
lane labs TestCategory=Lab
lane daemons Integration Tests.Networking
lane simulations Tests.Simulation StorageCrashTests
filters[parts]=${unclaimed:1}

# What hangs is ended after ten minutes without news: two hundred kills alone take four where all else runs beside them.
# The NUnit adapter silently drops a filter that selects more tests than its limit, 2000 by default.
run() { # run LANE
  timed "lane $1" dotnet test Orchestrator.Tests -c Release --no-build -v q --filter "${filters[$1]}" \
    --logger "trx;LogFileName=$1.trx" --logger "console;verbosity=normal" --results-directory "$results" \
    --blame-hang-timeout 10m -- NUnit.AssemblySelectLimit=1000000 >"$results/$1.txt" 2>&1
}

trap wait EXIT # tests that are under way when something else fails
status=0
check_scripts
timed "lab cache" fill_lab_cache &
timed build dotnet build Orchestrator.Tests -c Release -v q
wait
if [ $# -gt 0 ]; then
  make_binary
  build_releases
  filters[chosen]="FullyQualifiedName~$1"
  run chosen || status=$?
else
  # Most tests wait most of the time, so lanes share the machine. All builds end before real daemons start, whose
  # timeouts they would overrun. Tests that count single lost requests run last, on a quiet machine.
  (renice -n 10 $BASHPID >/dev/null; run parts) & lanes=($!)
  (renice -n 10 $BASHPID >/dev/null; run simulations) & lanes+=($!)
  run engines & lanes+=($!)
  (build_releases; exit "$status") & builds=$!
  make_binary
  wait $builds || status=$?
  run labs & lanes+=($!)
  run daemons & lanes+=($!)
  run applications || status=$?
  run upgrades || status=$?
  for pid in "${lanes[@]}"; do wait "$pid" || status=$?; done
  run alone || status=$?
fi
echo "slowest fixtures:"
scripts/slowest-fixtures.py "$results"/*.trx || true
echo "builds and lanes, $SECONDS s in all:"
cat "$results/times"
# Why tests were skipped, with their number; then each failure with its message, last, where a reader looks first.
grep -h -A5 'outcome="NotExecuted"' "$results"/*.trx | sed -nE 's/.*<Message>([^<]*).*/skipped: \1/p' | sort | uniq -c || true
awk '/^  (Passed|Skipped|Failed) /{failed = /^  Failed /; lines = 0} failed && lines++ < 40' "$results"/*.txt

count() { # count OUTCOME, in all parts
  local sum=0 one
  for one in $(grep -ho '<Counters [^>]*>' "$results"/*.trx | sed -E "s/.* $1=\"([0-9]+)\".*/\1/"); do sum=$((sum + one)); done
  echo "$sum"
}
# What is neither passed nor failed was skipped: measurements that run only when asked for, and what this machine lacks.
passed=$(count passed) failed=$(($(count executed) - $(count passed)))
skipped=$(($(count total) - $(count executed)))
if [ "$status" -ne 0 ] && [ "$failed" -eq 0 ]; then tail -n 40 "$results"/*.txt; exit "$status"; fi
if [ "$passed" -eq 0 ]; then echo "no test ran"; exit 1; fi
echo "$passed passed, $failed failed, $skipped skipped"
exit "$status"
