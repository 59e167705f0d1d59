namespace Orchestrator.Executable.DaemonHost;

/// <summary>
/// Gives memory back after a rush. A process that allocates nothing never collects on its own, so a quiet daemon would
/// keep what its busiest minute needed.
/// </summary>
internal static class IdleMemory
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    /// <summary>Bytes that a daemon with little to do allocates in a period.</summary>
    private const long Quiet = 4 << 20;

    /// <summary>Bytes allocated since the last time that make it worth a pause of some milliseconds.</summary>
    private const long Rush = 24 << 20;

    /// <summary>A small heap is collected sooner: the pause is short, and sampling allocates steadily.</summary>
    private const long SmallRush = 3 << 20;

    public static async Task RunAsync(TimeProvider time, CancellationToken ct)
    {
        using var timer = new PeriodicTimer(Period, time);
        var (before, heap) = (0L, 0L);
        var collected = -Rush; // the startup counts as a rush
        while (await timer.WaitForNextTickAsync(ct))
        {
            var now = GC.GetTotalAllocatedBytes();
            if (IsWorthIt(before, now, collected, heap))
            {
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
                BinaryPages.Release();
                (collected, heap) = (GC.GetTotalAllocatedBytes(), GC.GetTotalMemory(forceFullCollection: false));
            }
            before = now;
        }
    }

    /// <param name="before">bytes allocated until the period began</param>
    /// <param name="now">bytes allocated until now</param>
    /// <param name="collected">bytes allocated until memory was given back last</param>
    /// <param name="heap">bytes that survived the last collection</param>
    internal static bool IsWorthIt(long before, long now, long collected, long heap) =>
        now - before < Quiet && now - collected > Math.Clamp(heap / 2, SmallRush, Rush);
}
