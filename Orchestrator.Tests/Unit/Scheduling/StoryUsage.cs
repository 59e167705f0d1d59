using System.Globalization;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>
/// The usage commands of scheduling stories. CPU is in cores, memory in MiB, and network in MB/s.
/// <list type="bullet">
/// <item><c>use SERVICE cpu=… memory=… network=…</c>: what each running task uses</item>
/// <item><c>busy NODE cpu=… …</c>: what the host's other processes use</item>
/// <item><c>sample [NODE…]</c>: a new snapshot of these nodes, by default of all</item>
/// </list>
/// </summary>
internal sealed class StoryUsage(ControlPlane plane)
{
    private readonly Dictionary<string, UsageRates> _rates = [];

    public void Set(string name, (string Key, string Value)[] settings) => _rates[name] = settings.Aggregate(
        UsageRates.Zero, (rates, setting) => (setting.Key, double.Parse(setting.Value, CultureInfo.InvariantCulture)) switch
        {
            ("cpu", var cores) => rates with { Cpu = cores },
            ("memory", var size) => rates with { Memory = size * ControlPlane.MiB },
            ("network", var speed) => rates with { NetworkOut = speed * 1e6 },
            _ => throw new FormatException($"usage has no setting '{setting.Key}'"),
        });

    public void Sample(string[] nodes) => plane.Usage = UsageReports.Exact(plane.Now,
        (nodes.Length > 0 ? nodes : plane.State.Nodes.Keys).Select(node => (new NodeId(node), UsageReports.Of(
            plane.State, new NodeId(node), task => Of(plane.State.SpecOf(task).Name), Of(node)))));

    private UsageRates Of(string name) => _rates.GetValueOrDefault(name, UsageRates.Zero);
}
