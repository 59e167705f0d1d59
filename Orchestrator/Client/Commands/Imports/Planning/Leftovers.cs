namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Evidence that a task may still be running and writing data.</summary>
/// <param name="IsStuck">its node is down or unreachable, so waiting does not help</param>
internal sealed record Leftover(string Text, bool IsStuck);

/// <summary>Checks during an import that a stopped service's tasks have ended, in Docker Swarm or swarmnet.</summary>
/// <param name="nodes">the nodes of the system that owns the tasks</param>
/// <param name="hostOf">the swarmnet host name for a node id</param>
internal sealed class Leftovers(
    IReadOnlyList<NodeDto> nodes, HostContainers engines, Func<string, string?> hostOf,
    Func<string, bool> isAssumedDown)
{
    /// <param name="dataHosts">swarmnet host names whose engines must confirm that no container is left</param>
    public IEnumerable<Leftover> Of(
        IEnumerable<TaskDto> tasks, Func<HostContainer, bool> matches, IEnumerable<string> dataHosts)
    {
        foreach (var container in engines.Containers.Where(matches))
            yield return IsDown(container.NodeId)
                ? new($"container {container.Name} runs on {container.Host}, which its managers cannot reach: stop it "
                    + "there with docker stop", IsStuck: true)
                : new($"container {container.Name} is still running on {container.Host}", IsStuck: false);
        foreach (var host in dataHosts.Distinct()
            .Where(host => !engines.Reachable.Contains(host) && !isAssumedDown(host)))
            yield return Unconfirmed(host);
        // An import stops ("holds") a service with a constraint that no node meets, so a held task never starts.
        foreach (var task in tasks.Where(task => !CutoverRecord.IsHeld(task)
            && task.Status.State is not ("complete" or "shutdown" or "failed" or "rejected")))
            if (task.NodeId is not { Length: > 0 } node)
            {
                if (task.DesiredState is not ("shutdown" or "remove"))
                    yield return new($"task {task.Id} may still be scheduled", IsStuck: false);
            }
            else if (!IsDown(node))
                yield return new($"task {task.Id} on {NameOf(node)} has not ended", IsStuck: false);
            else if (!isAssumedDown(node) && !isAssumedDown(NameOf(node)) && !HasEnded(task, node))
                yield return Unconfirmed(NameOf(node));
    }

    private static Leftover Unconfirmed(string node) => new(
        $"node {node} is unreachable and may still run a task: bring it back, or power it off and add "
            + $"--assume-down {node}", IsStuck: true);

    /// <summary>A reachable engine without the container proves it only for a started task; others may start.</summary>
    private bool HasEnded(TaskDto task, string node) => task.Status.State is "running" or "orphaned"
        && hostOf(node) is { } host && engines.Reachable.Contains(host);

    private bool IsDown(string id) => nodes.FirstOrDefault(node => node.Id == id) is null or { Status.State: "down" };

    private string NameOf(string id) =>
        nodes.FirstOrDefault(node => node.Id == id) is { } node ? NameSearch.NameOf(node) : id;
}
