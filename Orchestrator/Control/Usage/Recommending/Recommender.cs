using System.Globalization;

namespace Orchestrator.Control.Usage.Recommending;

/// <summary>A task's CPU settings in billionths of a core, or its memory settings in bytes. 0 means not set.</summary>
public readonly record struct ResourceSetting(long Reservation, long Limit);

public sealed record TaskSizing(ResourceSetting Cpu, ResourceSetting Memory)
{
    /// <summary>Init containers do not count: they have ended when a task is sampled.</summary>
    public static TaskSizing Of(TaskTemplate template)
    {
        var (reserved, limits) = HasSidecars(template)
            ? (template.TotalReservations(), template.TotalLimits())
            : (template.Resources?.Reservations, template.Resources?.Limits);
        return new(
            new(reserved?.NanoCpus ?? 0, limits?.NanoCpus ?? 0),
            new(reserved?.MemoryBytes ?? 0, limits?.MemoryBytes ?? 0));
    }

    public static bool HasSidecars(TaskTemplate template) =>
        template.PodContainers().Any(container => container.Kind == PodContainerKind.Sidecar);
}

/// <param name="Proposed">null if there is too little data</param>
/// <param name="Notes">sentences that explain deviations from the usual rules</param>
public sealed record Recommendation(TaskSizing? Proposed, bool IsProvisional, ImmutableArray<string> Notes);

/// <summary>Proposes a task's reservations and limits. The percentile, margin and increase after an OOM kill are the
/// defaults of Kubernetes' Vertical Pod Autoscaler.</summary>
public static class Recommender
{
    private const double Margin = 1.15;
    private const double LimitMargin = 1.5;
    private const double OomIncrease = 1.2;
    private const long Mebibyte = 1 << 20;
    private const long MinOomIncrease = 100 * Mebibyte;
    private const long MinHeadroom = 32 * Mebibyte;
    private const long MinMemory = 8 * Mebibyte;
    private const long CpuUnit = 10_000_000;

    /// <summary>If a task is throttled for this fraction of the time or more, its usage understates its need.</summary>
    private const double ThrottledShare = 0.05;

    private const double NearLimitRatio = 0.9;

    private static readonly TimeSpan MinDuration = TimeSpan.FromMinutes(5);

    /// <summary>A shorter history may miss the daily peak. Allows for one hour of gaps.</summary>
    private static readonly TimeSpan FullDuration = TimeSpan.FromHours(23);

    /// <param name="maxCpuLimit">in billionths of a core: an engine refuses a limit above its host's cores</param>
    public static Recommendation For(ServiceSpec spec, ObservedUsage used, long maxCpuLimit)
    {
        var notes = new List<string>();
        if (used.OomKillLimit is { } killedAt)
            notes.Add(killedAt > 0
                ? $"A task was killed for lack of memory at a limit of {Amounts.OfBytes((long)killedAt)}, so it needs "
                    + "more than was measured."
                : "A task without a memory limit was killed for lack of memory, so it may need more than was "
                    + "measured.");
        if (used.Duration < MinDuration)
            return new(null, IsProvisional: true,
                ["Too little data: the history must have 5 minutes with running tasks.", .. notes]);
        var current = TaskSizing.Of(spec.Template);
        var (cpu, memory) = (Cpu(current.Cpu, used, maxCpuLimit, notes), Memory(used));
        foreach (var target in AutoscaleOptions.Of(spec)?.Targets.Where(target => target.IsPercent) ?? [])
        {
            var isCpu = target.Metric == AutoscaleMetric.Cpu;
            notes.Add($"The {(isCpu ? "CPU" : "memory")} reservation does not follow the usage, because the "
                + "autoscaling target is a percentage of it. Use an absolute target to change that.");
            if (isCpu)
                cpu = KeepAutoscalingBase(current.Cpu, cpu);
            else
                memory = KeepAutoscalingBase(current.Memory, memory);
        }
        if (used.Duration < FullDuration)
            notes.Add("Provisional: less than a day of data may lack the daily peak.");
        return new(new(cpu, memory), used.Duration < FullDuration, [.. notes]);
    }

    /// <summary>A limit is neither added nor lowered: it would throttle bursts that no sample shows.</summary>
    private static ResourceSetting Cpu(ResourceSetting current, ObservedUsage used, long maxLimit, List<string> notes)
    {
        var reservation = RoundUp(used.Cpu * 1e9 * Margin, CpuUnit);
        var wantedLimit = reservation;
        if (used.CpuLimited >= ThrottledShare)
        {
            notes.Add(string.Create(CultureInfo.InvariantCulture,
                $"A task was at its CPU limit {used.CpuLimited * 100:0}% of the time, so its demand is unknown. Check "
                + $"again after the limit is raised."));
            reservation = Math.Max(reservation, current.Reservation);
            // Double the limit only if the peak is near it. Otherwise it may have been raised since the throttling.
            var isNearLimit = used.PeakCpu * 1e9 >= NearLimitRatio * current.Limit;
            wantedLimit = Math.Max(reservation, isNearLimit ? 2 * current.Limit : 0);
        }
        if (current.Limit == 0)
            return new(reservation, 0);
        var limit = Math.Max(current.Limit, Math.Min(wantedLimit, maxLimit));
        return new(Math.Min(reservation, limit), limit);
    }

    private static ResourceSetting Memory(ObservedUsage used)
    {
        var killedAt = used.OomKillLimit > 0 ? used.OomKillLimit.Value : used.PeakMemory; // 0 means no limit
        var oomMinimum = used.OomKillLimit is null ? 0 : Math.Max(killedAt * OomIncrease, killedAt + MinOomIncrease);
        var peak = Math.Max(used.PeakMemory, oomMinimum);
        return new(
            Math.Max(MinMemory, RoundUp(Math.Max(used.Memory, oomMinimum) * Margin, Mebibyte)),
            RoundUp(Math.Max(peak * LimitMargin, peak + MinHeadroom), Mebibyte));
    }

    /// <summary>An autoscaling percentage refers to the reservation, or to the limit if there is no reservation. That
    /// amount must not change, so if the limit is raised, the old limit becomes the reservation.</summary>
    private static ResourceSetting KeepAutoscalingBase(ResourceSetting current, ResourceSetting proposed)
    {
        if (current.Reservation > 0)
            return new(current.Reservation, proposed.Limit == 0 ? 0 : Math.Max(proposed.Limit, current.Reservation));
        return proposed.Limit > current.Limit ? new(current.Limit, proposed.Limit) : current;
    }

    private static long RoundUp(double value, long unit) => Math.Max(1, (long)Math.Ceiling(value / unit)) * unit;
}
