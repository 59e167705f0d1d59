using System.Diagnostics;
using System.Diagnostics.Metrics;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent;

/// <summary>What a node counts of its work on tasks.</summary>
internal static class AgentInstruments
{
    public static readonly Counter<long> FailedCalls = Instruments.Count(
        "swarmnet_agent_failed_calls_total", "Runtime calls that were rejected or got no response");

    /// <summary>The name and words that Docker's engine has for it.</summary>
    private static readonly Histogram<double> Actions = Instruments.Seconds(
        "engine_daemon_container_actions_seconds",
        "The number of seconds it takes to process each container action");

    /// <param name="begin">a timestamp of <see cref="Stopwatch"/></param>
    public static void Count(Step.Call call, long begin)
    {
        if (WordOf(call) is { } word)
            Actions.Record(Stopwatch.GetElapsedTime(begin).TotalSeconds, Instruments.Label("action", word));
    }

    /// <returns>null when nobody collects it; ends when disposed</returns>
    public static Activity? Begin(Step.Call call, Assignment task)
    {
        var span = WordOf(call) is { } word ? Spans.Start($"task {word}") : null;
        span?.SetTag("swarmnet.task", task.TaskId.Value).SetTag("swarmnet.service", task.ServiceName);
        return span;
    }

    private static string? WordOf(Step.Call call) => call switch
    {
        Step.Prepare => "create",
        Step.Start or StartMember => "start",
        Step.Stop or StopSidecar => "stop",
        Step.Remove => "delete",
        _ => null,
    };
}
