using System.CommandLine;
using System.Globalization;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Clustering;

/// <summary>Cluster settings that are stored as labels, because Docker's swarm spec has no field for them.</summary>
internal static class ClusterLabels
{
    public const string MemoryEviction = "--memory-eviction";

    private const decimal MaxOvercommit = 9;

    private const string UsageWeights = "--usage-weights";
    private const string OpenPorts = "--open-ports";
    private const string Suspect = "--suspect-after";
    private const string Down = "--down-after";
    private const string Reschedule = "--reschedule-after";
    private const string LogRetention = "--log-retention";
    private const string LogArchiveSize = "--log-archive-size";

    /// <summary>Display names and labels of the timeouts that apply when a node misses heartbeats.</summary>
    public static readonly ImmutableArray<(string Name, string Label)> HeartbeatTimeouts =
    [
        ("Suspect After", LabelNames.SuspectAfter), ("Down After", LabelNames.DownAfter),
        ("Reschedule After", LabelNames.RescheduleAfter),
    ];

    public static IEnumerable<Option> Options() =>
    [
        Flag.Text("--strategy", "Strategy for choosing among eligible nodes: spread, binpack, random, usage "
            + "(default spread)", "strategy"),
        Flag.Text(UsageWeights, "Weights of the resources for the usage strategy "
            + "(default cpu=1,memory=1,network=1)", "list"),
        Flag.Text("--overcommit", "Fraction by which reservations may exceed a node's CPU and memory; 0.1 is 10% "
            + "(default 0)", "decimal"),
        Flag.Text(Suspect, "Heartbeat timeout after which a node gets no new tasks (default: two heartbeats)",
            "duration"),
        Flag.Text(Down, "Heartbeat timeout after which a node is marked down (default: three heartbeats)", "duration"),
        Flag.Text(Reschedule, "Delay before tasks of a down node are replaced, unless their service sets --reschedule "
            + "(default 0s)", "never|duration"),
        Flag.Text(OpenPorts, "Published ports that bypass the nodes' firewalls, such as 80,9000-9010/udp "
            + "(default none)", "none|list"),
        Flag.Text(LogRetention, "Time for which the log archive keeps task logs, requests and events; 0 keeps none "
            + "(default 14d)", "duration"),
        Flag.Text(LogArchiveSize, "Disk space of the log archive on each manager (default 2g)", "bytes"),
        Flag.Switch(MemoryEviction, "Evict tasks from nodes under memory pressure (default false)"),
        Flag.Switch("--volume-failover", "Let tasks start without their local volumes when a node is down or "
            + "drained (default false)"),
    ];

    public static void Apply(Invocation cli, SwarmSpecDto spec)
    {
        spec.Labels = OptionFlags.Apply(cli, ServiceOptions.Strategy, spec.Labels);
        if (cli.Text(UsageWeights) is { } weights)
            SetLabel(spec, LabelNames.UsageWeights, cli.Read(UsageWeights, weights, ValidateWeights));
        if (cli.Parse("--overcommit", ParseOvercommit) is { } fraction)
            SetLabel(spec, LabelNames.Overcommit, fraction.ToString(CultureInfo.InvariantCulture));
        ApplyTimeout(cli, spec, Suspect, LabelNames.SuspectAfter);
        ApplyTimeout(cli, spec, Down, LabelNames.DownAfter);
        ApplyTimeout(cli, spec, Reschedule, LabelNames.RescheduleAfter);
        ApplyTimeout(cli, spec, LogRetention, LabelNames.LogRetention);
        if (cli.Parse(LogArchiveSize, SizeSyntax.ParseBytes) is not null)
            SetLabel(spec, LabelNames.LogArchiveSize, cli.Text(LogArchiveSize)!);
        spec.Labels = OptionFlags.Apply(cli, ServiceOptions.VolumeFailover, spec.Labels);
        if (cli.Text(OpenPorts) is { } ports)
            SetLabel(spec, LabelNames.OpenPorts, cli.Read(OpenPorts, ports, NormalizePorts));
        if (cli.Has(MemoryEviction))
            SetLabel(spec, LabelNames.MemoryEviction, TextFormat.Bool(cli.IsOn(MemoryEviction)));
    }

    private static void ApplyTimeout(Invocation cli, SwarmSpecDto spec, string flag, string label)
    {
        if (cli.Text(flag) is not { } text)
            return;
        var value = flag == Reschedule && text == "never"
            ? text
            : DurationSyntax.Format(cli.Read(flag, text, DurationSyntax.ParseWithDays));
        SetLabel(spec, label, value);
    }

    private static void SetLabel(SwarmSpecDto spec, string label, string value) =>
        spec.Labels = KeyValues.With(spec.Labels, $"{label}={value}");

    private static string ValidateWeights(string text) => UsageOptions.ParseWeights(text).Expected is { } expected
        ? throw new FormatException($"expected {expected}")
        : text;

    private static string NormalizePorts(string text) => text == "none"
        ? ""
        : Core.Model.PortSet.Parse(text)?.ToString()
            ?? throw new FormatException("expected none, or ports such as 80,9000-9010/udp");

    private static decimal ParseOvercommit(string text) =>
        decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var fraction)
            && fraction <= MaxOvercommit
            ? fraction
            : throw new FormatException($"expected a number from 0 to {MaxOvercommit}, such as 0.1");
}
