using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>Returns memory to the kernel while the process has little to do. The garbage collector sizes the heap for
/// throughput and runs only on allocation, so a process would keep what its busiest minute needed.</summary>
internal static class IdleMemory
{
    /// <summary>Bytes allocated per period. A rolling update in a small cluster stays below this limit.</summary>
    public const long LightDaemonLoad = 32 << 20;

    /// <summary>A lower limit for the proxy and the DNS server, whose GC pauses delay applications' requests.</summary>
    public const long LightTraffic = 4 << 20;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <summary>Rare work maps megabytes of the binary: the first exception alone maps 3 MB. An idle process collects
    /// too rarely to unmap them. Each release costs about 2 ms, with the page faults that follow.</summary>
    private const int IdlePeriodsPerRelease = 4;

    /// <summary>A process that allocates fewer bytes than this per period is idle.</summary>
    private const long IdleAllocation = 2 << 20;

    /// <summary>Up to this size, the pause of a collection is short enough for a process under light load.</summary>
    private const long SmallHeap = 24 << 20;

    /// <summary>Bounds on how many bytes must be allocated before memory is returned again.</summary>
    private const long MinGarbage = 3 << 20, MaxGarbage = 24 << 20;

    /// <summary>glibc allows eight malloc arenas per core. Work moves between the pool's threads, so each arena would
    /// slowly grow to the peak use. Call this before the pool starts them.</summary>
    public static void LimitMallocArenas()
    {
        const int ArenaMax = -8; // from malloc.h
        _ = LibC.mallopt(ArenaMax, Environment.ProcessorCount);
    }

    /// <param name="lightLoad">bytes allocated per period below which a small heap is collected</param>
    public static async Task RunAsync(TimeProvider time, long lightLoad, CancellationToken ct)
    {
        BinaryPages.ProtectTypeDescriptors();
        List<(nuint, nuint)>? binary = null;
        using var timer = new PeriodicTimer(Period, time);
        var (before, idlePeriods) = (0L, 0);
        var collected = -MaxGarbage; // forces a first release: startup maps much of the binary
        while (await timer.WaitForNextTickAsync(ct))
        {
            var now = GC.GetTotalAllocatedBytes();
            var last = GC.GetGCMemoryInfo();
            binary ??= BinaryPages.Find(withLibraries: false);
            idlePeriods = now - before < IdleAllocation ? idlePeriods + 1 : 0;
            if (ShouldCollect(before, now, collected, last.HeapSizeBytes - last.FragmentedBytes, lightLoad))
            {
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
                _ = LibC.malloc_trim(0);
                BinaryPages.Release(BinaryPages.Find(withLibraries: true));
                (collected, idlePeriods) = (GC.GetTotalAllocatedBytes(), 0);
            }
            else if (idlePeriods == IdlePeriodsPerRelease)
            {
                BinaryPages.Release(binary);
                idlePeriods = 0;
            }
            before = now;
        }
    }

    /// <param name="before">bytes allocated until the period began</param>
    /// <param name="collected">bytes allocated until memory was last returned</param>
    /// <param name="heap">bytes that survived the last collection of any generation</param>
    internal static bool ShouldCollect(long before, long now, long collected, long heap, long lightLoad) =>
        now - before < (heap < SmallHeap ? lightLoad : IdleAllocation)
        && now - collected > Math.Clamp(heap / 2, MinGarbage, MaxGarbage);
}
