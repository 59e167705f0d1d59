using System.Diagnostics.Metrics;

namespace Orchestrator.Control.Store;

/// <summary>Reads take no lock, so Docker's read latency metrics have no counterpart here.</summary>
internal static class StoreInstruments
{
    public static readonly Histogram<double> Writes = Instruments.DurationHistogram(
        "swarm_store_write_tx_latency_seconds", "Raft store write tx latency.");

    public static readonly Histogram<double> Applying = Instruments.DurationHistogram(
        "swarm_store_memory_store_lock_duration_seconds",
        "Duration for which the raft memory store lock was held.");
}
