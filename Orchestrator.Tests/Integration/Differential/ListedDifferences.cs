using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Differential;

/// <summary>Recognizes the situations in the manual's list of differences, from Swarm mode's state alone.</summary>
internal static class ListedDifferences
{
    /// <summary>Each situation is the first cell of a row in <c>docs/reference/swarm-mode.md</c>.</summary>
    public static readonly (string Situation, Func<ServiceChange, bool> Applies)[] All =
    [
        ("An updated task fits on no node.", change => change.After is { IsUpdating: true, HasPendingTask: true }),
        ("A rollback follows scaling, a new rollback policy, or a paused or empty update.", RollsBackPassedChange),
        ("A replica has no running task in a paused update.", change => change.After is { IsPaused: true, HasIdleSlot: true }),
        ("Only unavailable nodes meet a global service's new constraints.", ExcludesAvailableNodes),
    ];

    /// <summary>The listed removals that only swarmnet refuses. They are not sent, because no command could make both
    /// clusters equal afterwards.</summary>
    public static bool MayRemoveNeededObject(string command, Observation seen)
    {
        if (command.Split(' ') is not [.., "volume" or "network" or "secret" or "config", "rm", var name])
            return false;
        return seen.Services.Any(service =>
            service.IsPaused || (service.Volume == name && !service.Tasks.Any(ServiceView.IsRunning)));
    }

    private static bool ExcludesAvailableNodes(ServiceChange change) =>
        change is { Cluster.IsWorkerActive: false, Before: { } before, After: { IsGlobal: true, Constraints: [var added] } }
        && before.Constraints.Length == 0 && added != CommandGenerator.OnManager;

    private static bool RollsBackPassedChange(ServiceChange change)
    {
        if (!change.IsRollback || change.Before?.PreviousSpec is not { } previous)
            return false;
        var scaled = previous.DeepClone();
        scaled["Mode"] = change.Before.Spec["Mode"]!.DeepClone();
        return JsonNode.DeepEquals(scaled, change.Before.Spec)
            || ServiceView.IsBroken(previous["TaskTemplate"]!["ContainerSpec"]!["Image"]);
    }
}

/// <summary>A service before and after a command, which need not concern it.</summary>
/// <param name="Before">null if the command created the service</param>
internal sealed record ServiceChange(string Command, Observation Cluster, ServiceView? Before, ServiceView After)
{
    public bool IsRollback => Command == $"docker service rollback -d {After.Name}";
}
