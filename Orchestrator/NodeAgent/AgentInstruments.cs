using System.Diagnostics;
using System.Diagnostics.Metrics;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent;

internal static class AgentInstruments
{
    public static readonly Counter<long> FailedCalls = Instruments.Count(
        "swarmnet_agent_failed_calls_total", "Runtime calls that were rejected or got no response");

    /// <summary>Uses the Docker engine's metric name and description.</summary>
    private static readonly Histogram<double> Actions = Instruments.DurationHistogram(
        "engine_daemon_container_actions_seconds",
        "The number of seconds it takes to process each container action");

    /// <param name="begin">a timestamp of <see cref="Stopwatch"/></param>
    public static void Count(Step.Call call, long begin)
    {
        if (ActionOf(call) is { } action)
            Actions.Record(Stopwatch.GetElapsedTime(begin).TotalSeconds, Instruments.Label("action", action));
    }

    /// <returns>a span that ends when disposed; null if no listener collects it</returns>
    public static Activity? Begin(Step.Call call, Assignment task)
    {
        var span = ActionOf(call) is { } action ? Spans.Start($"task {action}") : null;
        span?.SetTag("swarmnet.task", task.TaskId.Value).SetTag("swarmnet.service", task.ServiceName);
        return span;
    }

    private static string? ActionOf(Step.Call call) => call switch
    {
        Step.Prepare => "create",
        Step.Start or StartPodContainer => "start",
        Step.Stop or StopSidecar => "stop",
        Step.Remove => "delete",
        _ => null,
    };
}
