namespace Orchestrator.NodeAgent.Usage;

internal sealed class MemoryMonitor(FreeSpaceThreshold threshold)
{
    /// <summary>The pressure ends after memory has stayed this far above the threshold for the recovery time.</summary>
    private const double RecoveryFactor = 1.5;

    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(30);

    private TimeSpan _lastLowAt;

    /// <summary>Empty without pressure. It has no measurement, because each change goes into the Raft log.</summary>
    public string Pressure { get; private set; } = "";

    /// <param name="now">monotonic</param>
    /// <returns>how many bytes the available memory is below the threshold</returns>
    public long Observe(long totalBytes, long availableBytes, TimeSpan now)
    {
        var minimum = threshold.BytesOf(totalBytes);
        if (availableBytes < minimum)
            Pressure = $"available memory fell below {Amounts.OfBytes(minimum)}";
        if (availableBytes < minimum * RecoveryFactor)
            _lastLowAt = now;
        else if (now - _lastLowAt >= RecoveryTime)
            Pressure = "";
        return Math.Max(0, minimum - availableBytes);
    }
}
