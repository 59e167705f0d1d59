using System.Diagnostics.Metrics;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

internal static class RaftInstruments
{
    public static readonly Histogram<double> Transactions = Instruments.DurationHistogram(
        "swarm_raft_transaction_latency_seconds", "Raft transaction latency.");

    public static readonly Histogram<double> Snapshots = Instruments.DurationHistogram(
        "swarm_raft_snapshot_latency_seconds", "Raft snapshot create latency.");

    public static readonly Histogram<double> Flushes = Instruments.DurationHistogram(
        "swarmnet_raft_flush_seconds", "Time to flush one batch of changes to disk");

    public static readonly UpDownCounter<long> Waiting = Instruments.Gauge(
        "swarmnet_raft_waiting_changes", "Changes proposed by this manager that are waiting for a quorum");
}
