namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Chooses a process task's network namespace: the host's, its own, or another task's (the owner's).</summary>
internal sealed class SandboxPlanner(ProcessInspector inspector)
{
    /// <exception cref="RuntimeException">Rejected: unsupported here; Pending: the owner does not exist yet</exception>
    internal SandboxPlan Plan(RuntimeTask task)
    {
        if (task.Shared.FirstOrDefault(source => source.Dependency.Network) is { } shared)
            return PlanShared(shared);
        if (!task.Networks.IsEmpty)
            return PlanAttached(task);
        return task.NodeNetwork switch
        {
            NodeNetworks.None => PlanIsolated(task),
            NodeNetworks.Bridge => throw RuntimeException.Rejected(
                "the bridge network requires Docker, but this node runs tasks as plain processes: use "
                + "an overlay network"),
            _ => SandboxPlan.Host,
        };
    }

    /// <exception cref="RuntimeException">Pending: the task that owns the shared network is not running</exception>
    internal void RequireOwner(SandboxPlan sandbox)
    {
        if (sandbox.Kind != SandboxKind.Shared)
            return;
        var owner = inspector.FindPlan(sandbox.Owner);
        if (owner is null || inspector.Observe(owner).State != ContainerState.Running)
            throw RuntimeException.Pending(
                $"waiting for task {sandbox.Owner} to run on this node: this task shares its network");
    }

    private SandboxPlan PlanShared(SharedSource shared)
    {
        var owner = inspector.FindPlan(shared.TaskId.Value) ?? throw RuntimeException.WaitingFor(shared.Dependency);
        return owner.Sandbox.Kind switch
        {
            SandboxKind.Host => SandboxPlan.Host,
            SandboxKind.Shared => owner.Sandbox,
            _ => new SandboxPlan(SandboxKind.Shared) { Owner = owner.TaskId.Value },
        };
    }

    private static SandboxPlan PlanAttached(RuntimeTask task)
    {
        if (task.Networks.FirstOrDefault(network => !network.IsOverlay) is { } unsupported)
            throw RuntimeException.Rejected(
                $"network {unsupported.Name} uses the Docker driver {unsupported.EngineDriver}, but this node runs "
                + "tasks as plain processes: start Docker on this node, or constrain the service to nodes with Docker");
        Unsupported.RequireRoot("networks");
        return new SandboxPlan(SandboxKind.Attached)
        {
            Attachments = [.. task.Networks.Select(network => network.Attachment)],
            ResolverFile = task.ResolverFile,
            Hosts = Hosts(task, task.AttachmentValues("addr").FirstOrDefault()),
        };
    }

    private static SandboxPlan PlanIsolated(RuntimeTask task)
    {
        Unsupported.RequireRoot("a network of its own");
        return new SandboxPlan(SandboxKind.Isolated) { Hosts = Hosts(task, address: null) };
    }

    /// <summary>The host's own hosts file could shadow service names, and map the task's name to the host.</summary>
    private static ImmutableArray<string> Hosts(RuntimeTask task, string? address) =>
    [
        "127.0.0.1 localhost",
        "::1 localhost ip6-localhost ip6-loopback",
        $"{address ?? "127.0.1.1"} {Environment.MachineName}",
        .. task.Container.Hosts,
    ];
}
