namespace Orchestrator.Control.Usage.History;

/// <summary>One resolution of the usage history. Durations are in seconds, and times are Unix seconds.</summary>
/// <param name="Step">the interval between two samples</param>
/// <param name="SegmentSpan">the time that one segment file covers</param>
public sealed record HistoryTier(int Step, int Retention, int SegmentSpan)
{
    private const int Hour = 3600;

    /// <summary>Finest first. Each step is a multiple of the previous one.</summary>
    public static ImmutableArray<HistoryTier> All { get; } =
        [new(10, Hour, Hour / 3), new(60, 24 * Hour, 2 * Hour), new(300, 14 * 24 * Hour, 12 * Hour)];

    public static HistoryTier Finest => All[0];

    public static HistoryTier Coarsest => All[^1];

    public HistoryTier? Finer => All.LastOrDefault(tier => tier.Step < Step);

    /// <summary>The two extra segments are a partly expired one, and one from a manager whose clock is ahead.</summary>
    public int MaxSegments => (Retention / SegmentSpan) + 2;

    public static HistoryTier? WithStep(int step) => All.FirstOrDefault(tier => tier.Step == step);

    public static HistoryTier Covering(long age) => All.FirstOrDefault(tier => age <= tier.Retention) ?? Coarsest;

    public static long Floor(long time, long step) => time - (((time % step) + step) % step);
}
