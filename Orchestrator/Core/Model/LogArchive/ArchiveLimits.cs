using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

/// <summary>The cluster's settings for the log archive. They do not apply to audit entries.</summary>
/// <param name="Retention">zero turns the archive off</param>
/// <param name="Bytes">on the disk of each manager</param>
public sealed record ArchiveLimits(TimeSpan Retention, long Bytes)
{
    private const long MinBytes = 1L << 20;

    public static ArchiveLimits Default { get; } = new(TimeSpan.FromDays(14), 2L << 30);

    public ArchiveMode Mode => Retention > TimeSpan.Zero ? ArchiveMode.All : ArchiveMode.AuditOnly;

    public static ArchiveLimits Of(ClusterSpec? cluster) => new(
        ParseRetention(cluster?.Labels.GetValueOrDefault(LabelNames.LogRetention)) ?? Default.Retention,
        ParseBytes(cluster?.Labels.GetValueOrDefault(LabelNames.LogArchiveSize)) ?? Default.Bytes);

    /// <returns>an error message, or null if the cluster's labels are absent or valid</returns>
    public static string? ProblemOf(ClusterSpec spec)
    {
        if (spec.Labels.TryGetValue(LabelNames.LogRetention, out var age) && ParseRetention(age) is null)
            return $"label {LabelNames.LogRetention}: invalid value '{age}': expected a duration such as 336h, or 0";
        return spec.Labels.TryGetValue(LabelNames.LogArchiveSize, out var size) && ParseBytes(size) is null
            ? $"label {LabelNames.LogArchiveSize}: invalid value '{size}': expected a size of at least 1m, such as 2g"
            : null;
    }

    private static TimeSpan? ParseRetention(string? text) =>
        text is not null && DurationSyntax.TryParse(text, out var time) ? time : null;

    private static long? ParseBytes(string? text)
    {
        try
        {
            return text is not null && SizeSyntax.ParseBytes(text) is >= MinBytes and var bytes ? bytes : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
