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
    private const decimal MaxOvercommit = 9;

    private const string Suspect = "--suspect-after";
    private const string Down = "--down-after";
    private const string Reschedule = "--reschedule-after";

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
        Flag.Text(UsageWeightsFlag.Name, "Weights of the resources for the usage strategy "
            + "(default cpu=1,memory=1,network=1)", "list"),
        Flag.Text("--overcommit", "Fraction by which reservations may exceed a node's CPU and memory; 0.1 is 10% "
            + "(default 0)", "decimal"),
        Flag.Text(Suspect, "Heartbeat timeout after which a node gets no new tasks (default: two heartbeats)",
            "duration"),
        Flag.Text(Down, "Heartbeat timeout after which a node is marked down (default: three heartbeats)", "duration"),
        Flag.Text(Reschedule, "Delay before tasks of a down node are replaced, unless their service sets --reschedule "
            + "(default 0s)", "never|duration"),
        Flag.Switch(MemoryEvictionFlag.Name, "Evict tasks from nodes under memory pressure (default false)"),
        Flag.Switch("--volume-failover", "Let tasks start without their local volumes when a node is down or "
            + "drained (default false; true in upgraded clusters)"),
    ];

    /// <returns>whether any setting was given</returns>
    public static bool Apply(Invocation cli, SwarmSpecDto spec)
    {
        var before = spec.Labels;
        spec.Labels = OptionFlags.Apply(cli, ServiceOptions.Strategy, spec.Labels);
        UsageWeightsFlag.Apply(cli, spec);
        if (cli.Parse("--overcommit", ParseOvercommit) is { } fraction)
            spec.Labels = KeyValues.With(
                spec.Labels, $"{LabelNames.Overcommit}={fraction.ToString(CultureInfo.InvariantCulture)}");
        ApplyTimeout(cli, spec, Suspect, LabelNames.SuspectAfter);
        ApplyTimeout(cli, spec, Down, LabelNames.DownAfter);
        ApplyTimeout(cli, spec, Reschedule, LabelNames.RescheduleAfter);
        spec.Labels = OptionFlags.Apply(cli, ServiceOptions.VolumeFailover, spec.Labels);
        if (cli.Has(MemoryEvictionFlag.Name))
            spec.Labels = KeyValues.With(
                spec.Labels, $"{LabelNames.MemoryEviction}={(cli.IsOn(MemoryEvictionFlag.Name) ? "true" : "false")}");
        return !ReferenceEquals(before, spec.Labels);
    }

    private static void ApplyTimeout(Invocation cli, SwarmSpecDto spec, string flag, string label)
    {
        if (cli.Text(flag) is not { } text)
            return;
        var value = flag == Reschedule && text == "never"
            ? text
            : DurationSyntax.Format(cli.Read(flag, text, DurationSyntax.ParseNanoseconds));
        spec.Labels = KeyValues.With(spec.Labels, $"{label}={value}");
    }

    private static decimal ParseOvercommit(string text) =>
        decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var fraction)
            && fraction <= MaxOvercommit
            ? fraction
            : throw new FormatException($"expected a number from 0 to {MaxOvercommit}, such as 0.1");
}
