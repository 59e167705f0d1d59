#!/usr/bin/env bash
# Measures, one JSON line a figure on stdout: {"figure":"…","value":…,"unit":"…"}.
#
#   scripts/bench.sh                 everything but fleet and micro
#   scripts/bench.sh NAME…           some of: start, lifecycle, network, overlay, access, images, activation, failover,
#                                    commands, compose, footprint, move, nomad, kubernetes (these need root and
#                                    dockerd), api, autoscale, daemon, gateway, growth, metrics, page, raft, scheduler,
#                                    stack, fleet, micro
#   scripts/bench.sh --smoke [NAME…] every benchmark, or the named ones, once at a small size, as a check
#
# access: exec and cp through a follower to a third node, against the node's own engine. Needs 4 GB of free disk space.
#
# api: also compares creates by a user with those on the socket of the last release (scripts/testing/build-releases.sh), or of
# the binary in SWARMNET_BENCH_BASELINE.
#
# stack: deploys 300 services, and small stacks over a round trip of 100 ms, beside a native build of the last release,
# or the binary in SWARMNET_BENCH_BASELINE.
#
# growth: the cost of a deployment beside 3,000 services, of the 1,000th deployment of a stack, and of a stack of 1,000.
#
# commands: everyday commands with 10 and with 1,000 services, beside Docker's client on Swarm mode.
#
# nomad, kubernetes: beside Nomad, and beside the control plane of Kubernetes. Both need micromamba.
#
# compose: stack deploy --build and a reboot, beside Docker Compose. Compose and BuildKit come from conda-forge and need
# micromamba.
#
# autoscale: in memory. The public traces are read from $SWARMNET_TEST_FILES/traces, see docs/reference/autoscaling.md.
#
# failover: pauses in the writes to samples/postgres-ha. Fails above 30 s for a lost host, or 10 s for an update.
#
# gateway: the proxy beside nginx, Caddy and Traefik, on loopback. Traefik comes from conda-forge and needs micromamba.
# With SWARMNET_BENCH_BASELINE, the absolute path of another native binary, it runs beside that one instead.
# Both get this version's runtime settings, which affect the peak memory.
#
# logs: the log archive beside Swarm mode and rsyslog. It runs only when named, and needs 10 GB of free disk space.
#
# micro: single components (API, Raft node, serializer). The results are text on stderr.
#
# scheduler: in memory, without daemons, but for raft_placements_per_s: three managers, two of them processes of their
# own, and a session of each of 1000 simulated agents; it wants an idle machine. The largest cluster runs in a process
# of its own whose heap is limited to 3.5 GiB, for a process of less than 4 GB.
#
# raft: three managers as three processes. Its commits are proposed in the leader's process, without the API; etcd's
# beside it come over gRPC from another process (a Debian package, installed when this runs as root; else its figures
# are left out). What clients of our API get is raft.api_creates_per_s: HTTP, JSON, validation, two objects a create.
# raft.etcd_puts_per_s is its counterpart: client against client. `creates` runs only these two.
# SWARMNET_BENCH_PEERS=0 leaves out etcd. SWARMNET_BENCH_BASELINE adds creates and idle managers of that binary.
#
# fleet: three managers as three processes, and simulated nodes in another one. First 1000 nodes with 50,000 tasks that are
# only kept going, and a large update; then 6100 nodes that get a million tasks. It tells on stderr how far it is, and
# SWARMNET_FLEET_TASKS=20000 SWARMNET_FLEET_NODES=300 shows in some minutes that it works.
#
# The binary that is measured is published first; SWARMNET_BINARY names another one. Figures that are taken within a
# process, those of the scheduler and of a leader's commits, are of code that is compiled while it runs: the published
# one, which is native, is faster.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# Prefixes of test names. Each prefix runs in its own process.
declare -A fixtures=([start]=StartBenchmark.Create_to_running [lifecycle]=LifecycleBenchmark
  [network]="NetworkBenchmark StartBenchmark.With_a_network NetworkNewsBenchmark"
  [access]=TaskAccessBenchmark [images]=ImagePushBenchmark [stack]=StackDeployBenchmark [compose]=ComposeBenchmark
  [api]="ServiceCreateBenchmark AuthorizedCreateBenchmark"
  [autoscale]=AutoscaleBenchmark [activation]=ActivationBenchmark [overlay]=OverlayBenchmark [failover]=FailoverBenchmark
  [footprint]=FootprintBenchmark [growth]=GrowthBenchmark [move]=VolumeMoveBenchmark [creates]=RaftGroupCreates
  [logs]=LogsBenchmark [commands]=CommandsBenchmark [nomad]=NomadBenchmark [kubernetes]=KubernetesBenchmark
  [daemon]=DaemonBenchmark [gateway]=GatewayBenchmark [metrics]=ScrapeBenchmark [raft]=RaftGroup
  [page]="PageBenchmark PageGrowthBenchmark"
  [scheduler]="SchedulerBenchmark LargestSchedulerBenchmark PlacementBenchmark UsagePlacementBenchmark"
  [fleet]="FleetSteadyBenchmark FleetGrowthBenchmark")
names=(start lifecycle network overlay access images activation api autoscale daemon gateway metrics page raft
  scheduler stack growth compose failover footprint move commands nomad kubernetes)
all=("${names[@]}" fleet micro)
if [ "${1:-}" = --smoke ]; then
  shift
  names=("${all[@]}")
  export SWARMNET_BENCH_SMOKE=1 SWARMNET_FLEET_TASKS=500 SWARMNET_FLEET_NODES=10
fi
[ $# = 0 ] || names=("$@")
for name in "${names[@]}"; do
  [ "$name" = micro ] || [ -n "${fixtures[$name]:-}" ] ||
    { echo "bench.sh: unknown benchmark '$name'; choose from: ${all[*]} creates logs" >&2; exit 2; }
done

log=$(mktemp)
export SWARMNET_BENCH_OUT=$log.figures
trap 'rm -f "$log" "$SWARMNET_BENCH_OUT"' EXIT
if [ -z "${SWARMNET_BINARY:-}" ]; then
  scripts/publish.sh >&2
  export SWARMNET_BINARY=$PWD/artifacts/swarmnet/swarmnet
fi
scripts/testing/build.sh Orchestrator.Tests/Benchmarks >&2

run_tests() { # run_tests PROJECT PREFIX
  : >"$SWARMNET_BENCH_OUT"
  dotnet test "Orchestrator.Tests/$1/bin/Release/net11.0/Orchestrator.Tests.$1.dll" \
    --logger "console;verbosity=normal" --filter "TestCategory=Benchmark&FullyQualifiedName~.$2" \
    -- NUnit.ExplicitMode=Relaxed 2>&1 |
    tee "$log" | { grep --line-buffered -E '^ *(fleet|autoscale): ' || true; } >&2 ||
    { cat "$SWARMNET_BENCH_OUT"; cat "$log" >&2; exit 1; }
}

measure() {
  run_tests Benchmarks "$1"
  [ -s "$SWARMNET_BENCH_OUT" ] || { echo "bench.sh: $1 gave no figures" >&2; cat "$log" >&2; exit 1; }
  cat "$SWARMNET_BENCH_OUT"
}

for name in "${names[@]}"; do
  case $name in
    micro)
      for fixture in ApiBenchmarks RaftNodeBenchmark SpeedTests; do
        project=$(scripts/testing/find-tests.sh ".$fixture." Unit Benchmarks | cut -d/ -f2)
        [ "$project" = Benchmarks ] || scripts/testing/build.sh "Orchestrator.Tests/$project" >&2
        run_tests "$project" "$fixture."
        cat "$log" >&2
        grep -q '^ *Passed ' "$log" || { echo "bench.sh: $fixture ran no benchmark" >&2; exit 1; }
      done
      continue ;;
    raft | creates) [ "${SWARMNET_BENCH_PEERS:-}" = 0 ] || command -v etcd >/dev/null || scripts/testing/need-packages.sh etcd-server ||
      echo "bench.sh: etcd-server could not be installed: raft runs without it" >&2 ;;
    stack) scripts/testing/build-releases.sh >&2
      # A smoke test only checks that the benchmark works, for which the managed build suffices.
      [ -n "${SWARMNET_BENCH_SMOKE:-}" ] ||
        SWARMNET_BENCH_RELEASE=${SWARMNET_BENCH_BASELINE:-$(scripts/testing/build-releases.sh --native)}
      export SWARMNET_BENCH_RELEASE ;;
    overlay) scripts/testing/build-releases.sh >&2
      scripts/testing/need-packages.sh nftables iproute2 conntrack busybox-static iperf3 wireguard-go wireguard-tools ;;
    kubernetes) scripts/testing/need-packages.sh nftables iproute2 dnsmasq-base etcd-server
      scripts/lab-cache kubernetes >/dev/null ;;
    gateway) scripts/testing/need-packages.sh nginx-light caddy nghttp2-client ;;
    start | lifecycle | network | access | images | activation | compose | failover | footprint | move | logs | commands | nomad)
      scripts/testing/need-packages.sh iptables nftables iproute2 conntrack busybox-static dnsmasq-base
      command -v dockerd >/dev/null || scripts/testing/need-packages.sh docker.io
      [ "$name" != nomad ] || scripts/lab-cache nomad >/dev/null
      [ "$name" != network ] || scripts/testing/need-packages.sh iperf3
      [ "$name" != failover ] || scripts/lab-cache patroni >/dev/null
      [ "$name" != logs ] || scripts/testing/need-packages.sh rsyslog rsyslog-gnutls
      [ "$name" != move ] || scripts/testing/need-packages.sh rsync openssh-server
      # The lab would fall back to the machine's engine, whose results are not comparable.
      [ -n "${DOCKERD:-}" ] || scripts/lab-cache engine >/dev/null ;;
  esac
  # OpenSSL's own choice of curves, since a host's may cost ten times as much for each session.
  case $name in page | fleet) export OPENSSL_CONF=/dev/null ;; esac
  for fixture in ${fixtures[$name]}; do
    if [ "$fixture" = LargestSchedulerBenchmark ]; then
      DOTNET_GCHeapHardLimit=0xE0000000 measure "$fixture"
    else
      measure "$fixture"
    fi
  done
  unset OPENSSL_CONF
done
