using Orchestrator.Client.Rendering;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Services;

internal static class AutoscaledService
{
    /// <summary>Null unless the service is autoscaled.</summary>
    public static AutoscalePolicy? PolicyOf(ServiceSpecDto spec) => AutoscaleOptions.Policy.Read(spec.Labels);

    public static CliException CannotScale(string name) => new(
        ExitCode.Failed, $"service {name} is autoscaled, so its number of replicas cannot be set", null,
        $"Change min and max in --autoscale, or turn it off: swarmnet service update --autoscale off {name}");

    public static void Explain(Invocation cli, AutoscalingDto scaling)
    {
        cli.Out.WriteLine();
        cli.Out.WriteLine($"Autoscaling from {scaling.Min} to {scaling.Max} replicas, now {scaling.Replicas}:");
        var lines = scaling.Metrics.Select(metric => metric.Message)
            .Concat(scaling.Prediction?.Forecasts.Select(forecast => forecast.Message) ?? []);
        foreach (var line in lines.Append(scaling.Note).OfType<string>())
            cli.Out.WriteLine($"  {line}");
        if (scaling.Decisions.Count > 0)
            cli.Out.WriteLine("Decisions:");
        foreach (var decision in scaling.Decisions)
            cli.Out.WriteLine($"  {Ages.Ago(decision.At, cli.Now)}: {decision.Message}");
    }
}
