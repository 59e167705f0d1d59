namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Evidence that a task may still be running and writing data.</summary>
/// <param name="IsStuck">its node is down or unreachable, so waiting does not help</param>
internal sealed record RemainingTask(string Text, bool IsStuck);

/// <summary>Finds the tasks that may still be running after an import has stopped their service.</summary>
/// <param name="owner">the orchestrator that owns the tasks: either Docker Swarm or swarmnet</param>
/// <param name="hostnameOfNode">maps a node ID to its machine's host name; null if it is not in swarmnet</param>
/// <param name="isAssumedDown">whether the user has declared a node powered off, with <c>--assume-down</c></param>
internal sealed class RemainingTasks(
    ClusterSnapshot owner, HostContainers engineReports, Func<string, string?> hostnameOfNode,
    Func<string, bool> isAssumedDown)
{
    /// <param name="dataHosts">the hosts with the service's data, whose engines must confirm that no task runs</param>
    public IEnumerable<RemainingTask> Of(
        IEnumerable<TaskDto> tasks, Func<HostContainer, bool> matches, IEnumerable<string> dataHosts) =>
        engineReports.Containers.Where(matches).Select(OfContainer)
            .Concat(dataHosts.Distinct().Where(IsUnreachable).Select(OfUnreachableNode))
            .Concat(tasks.Select(OfTask).OfType<RemainingTask>());

    private RemainingTask OfContainer(HostContainer container) => IsDown(container.NodeId)
        ? new($"container {container.Name} runs on {container.Host}, which its managers cannot reach: stop it "
            + "there with docker stop", IsStuck: true)
        : new($"container {container.Name} is still running on {container.Host}", IsStuck: false);

    private RemainingTask? OfTask(TaskDto task)
    {
        // An import stops a service by adding a constraint that no node meets, so a task that has it never starts.
        if (CutoverRecord.HasStopConstraint(task)
            || task.Status.State is "complete" or "shutdown" or "failed" or "rejected")
            return null;
        if (task.NodeId is not { Length: > 0 } node)
            return task.DesiredState is "shutdown" or "remove"
                ? null
                : new RemainingTask($"task {task.Id} may still be scheduled", IsStuck: false);
        var name = owner.NodeName(node);
        if (!IsDown(node))
            return new RemainingTask($"task {task.Id} on {name} has not ended", IsStuck: false);
        var isAccountedFor = isAssumedDown(node) || isAssumedDown(name) || IsVisibleToEngine(task, node);
        return isAccountedFor ? null : OfUnreachableNode(name);
    }

    private bool IsUnreachable(string host) => !engineReports.Reachable.Contains(host) && !isAssumedDown(host);

    private static RemainingTask OfUnreachableNode(string node) => new(
        $"node {node} is unreachable and may still run a task: bring it back, or power it off and add "
            + $"--assume-down {node}", IsStuck: true);

    /// <summary>If the task has started and its engine is reachable, the engine's container list shows whether it
    /// still runs. A task that has not started yet may create a container later.</summary>
    private bool IsVisibleToEngine(TaskDto task, string node) => task.Status.State is "running" or "orphaned"
        && hostnameOfNode(node) is { } host && engineReports.Reachable.Contains(host);

    private bool IsDown(string nodeId) => owner.Node(nodeId) is null or { Status.State: "down" };
}
