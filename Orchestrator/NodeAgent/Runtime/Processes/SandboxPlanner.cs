using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Chooses the network namespace of a process task.</summary>
internal sealed class SandboxPlanner(ProcessObserver states)
{
    /// <exception cref="RuntimeException">
    /// Rejected: unsupported on this host; NotYet: the task that owns the shared network does not exist yet
    /// </exception>
    internal SandboxPlan Plan(RuntimeTask task)
    {
        var shared = task.Shared.FirstOrDefault(source => source.Dependency.Network);
        if (shared is not null)
            return SharedWith(shared);
        if (!task.Networks.IsEmpty)
            return Joined(task);
        return task.NodeNetwork switch
        {
            NodeNetworks.None => Alone(task),
            NodeNetworks.Bridge => throw Rejection(
                "the bridge network requires Docker, but this node runs tasks as plain processes: use "
                + "an overlay network"),
            _ => SandboxPlan.OfHost,
        };
    }

    /// <exception cref="RuntimeException">NotYet: the task that owns the shared network is not running</exception>
    internal void RequireOwner(SandboxPlan space)
    {
        if (space.Kind == SandboxKind.Shared
            && (states.Plan(space.Owner) is not { } owner || states.Observe(owner).State != ContainerState.Running))
            throw new RuntimeException(
                RuntimeFailure.NotYet,
                $"waiting for task {space.Owner} to run on this node: this task shares its network");
    }

    private SandboxPlan SharedWith(SharedSource shared)
    {
        var owner = states.Plan(shared.TaskId.Value) ?? throw RuntimeException.WaitingFor(shared.Dependency);
        return owner.Space.Kind switch
        {
            SandboxKind.Host => SandboxPlan.OfHost,
            SandboxKind.Shared => owner.Space,
            _ => new SandboxPlan(SandboxKind.Shared) { Owner = owner.TaskId.Value },
        };
    }

    private static SandboxPlan Joined(RuntimeTask task)
    {
        var foreign = task.Networks.FirstOrDefault(network => network.ForeignDriver.Length > 0);
        if (foreign is not null)
            throw Rejection(
                $"network {foreign.Name} uses the Docker driver {foreign.ForeignDriver}, but this node runs tasks as "
                + "plain processes: start Docker on this node, or constrain the service to nodes with Docker");
        RequireRoot("networks");
        return new SandboxPlan(SandboxKind.Joined)
        {
            Attachments = [.. task.Networks.Select(network => network.Attachment)],
            ResolverFile = task.ResolverFile,
            Hosts = Hosts(task, task.AttachmentValues("addr").FirstOrDefault()),
        };
    }

    private static SandboxPlan Alone(RuntimeTask task)
    {
        RequireRoot("a network of its own");
        return new SandboxPlan(SandboxKind.Alone) { Hosts = Hosts(task, address: null) };
    }

    /// <summary>
    /// Builds a container-style hosts file. The host's own file could shadow service names, and would resolve the
    /// task's hostname to a host address.
    /// </summary>
    private static ImmutableArray<string> Hosts(RuntimeTask task, string? address) =>
    [
        "127.0.0.1 localhost",
        "::1 localhost ip6-localhost ip6-loopback",
        $"{address ?? "127.0.1.1"} {Environment.MachineName}",
        .. task.Container.Hosts,
    ];

    private static void RequireRoot(string feature)
    {
        if (LibC.geteuid() != 0)
            throw Rejection($"cannot give a task {feature}: swarmnet does not run as root on this node");
    }

    private static RuntimeException Rejection(string message) => new(RuntimeFailure.Rejected, message);
}
