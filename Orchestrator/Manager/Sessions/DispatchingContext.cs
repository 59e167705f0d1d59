using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Sessions;

public sealed record DispatchingContext(StateStore Store, IProposer Proposer, TimeProvider Time, IdSource Ids)
{
    /// <summary>Every manager's <c>ip:port</c>, for agents to reconnect. After a change, call
    /// <see cref="Dispatcher.ManagersChanged"/>.</summary>
    public Func<ImmutableArray<string>> ManagerAddresses { get; init; } = static () => [];

    /// <summary>The <c>tcp://</c> addresses of the API, for tasks with a service account.</summary>
    public Func<StateSnapshot, ImmutableArray<string>> ApiHosts { get; init; } = static _ => [];

    /// <summary>Whether the node is still a Raft member, and therefore needs a manager certificate.</summary>
    public Func<NodeId, bool> IsMember { get; init; } = static _ => false;

    /// <summary>The Raft group's ID, which a forced recovery changes. Lets the agents reject a stale leader.</summary>
    public ulong Incarnation { get; init; }

    public ulong Term { get; init; }

    /// <summary>Id of this manager's own node; empty when unknown.</summary>
    public string Self { get; init; } = "";

    /// <summary>Returns those of the node numbers whose data path responds; null if this host cannot probe.</summary>
    public Func<ImmutableArray<int>, CancellationToken, Task<IReadOnlySet<int>?>> ProbeDataPaths { get; init; } =
        static (_, _) => Task.FromResult<IReadOnlySet<int>?>(null);

    /// <summary>Receives each service of an <see cref="ActivationRequest"/>. It must not block.</summary>
    public Action<ServiceId> Activate { get; init; } = static _ => { };

    public IPlugins Plugins { get; init; } = NoPlugins.Instance;

    public DateTimeOffset Now => Time.GetUtcNow();
}
