using System.Diagnostics.Metrics;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Metrics of the plugins that this node is meant to run.</summary>
internal static class PluginGauges
{
    public static void AddTo(Meter meter, ApiContext context)
    {
        Add("swarmnet_plugin_up", "1 if the plugin is running on this node",
            reports => reports.All(report => report.Phase == PluginPhase.Running) ? 1 : 0);
        Add("swarmnet_plugin_restarts", "Restarts after failures since the plugin was last enabled or configured",
            reports => reports.Sum(report => report.Restarts));

        void Add(string name, string help, Func<IEnumerable<PluginReport>, long> read) => meter.CreateObservableGauge(
            name,
            () => (context.Plugins is { } host ? host.ClusterPlugins.AddRange(host.Local) : [])
                .GroupBy(report => report.Name)
                .Select(reports => new Measurement<long>(read(reports), Label("plugin", reports.Key))),
            null, help);
    }
}
