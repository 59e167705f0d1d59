using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Sessions;

/// <summary>What the manager side of the agent protocol needs from the outside.</summary>
public sealed record DispatchingContext(StateStore Store, IProposer Proposer, TimeProvider Time, IdSource Ids)
{
    /// <summary>
    /// <c>ip:port</c> of every manager, for the agents' next connection. Whoever knows that it has changed says
    /// <see cref="Dispatcher.ManagersChanged"/>.
    /// </summary>
    public Func<ImmutableArray<string>> ManagerAddresses { get; init; } = static () => [];

    /// <summary>The <c>tcp://</c> addresses of the API, for tasks with a service account.</summary>
    public Func<StateSnapshot, ImmutableArray<string>> ApiHosts { get; init; } = static _ => [];

    /// <summary>Is the node a member of the managers' group (still)? Then it needs a manager's certificate.</summary>
    public Func<NodeId, bool> IsMember { get; init; } = static _ => false;

    /// <summary>Told to the agents, so that they do not obey a former leader after a later one.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>Of the leadership that all this belongs to.</summary>
    public ulong Term { get; init; }

    /// <summary>Id of this manager's own node; empty when unknown.</summary>
    public string Self { get; init; } = "";

    /// <summary>
    /// Takes node numbers, and returns those whose data path responds; null when this host cannot probe.
    /// </summary>
    public Func<ImmutableArray<int>, CancellationToken, Task<IReadOnlySet<int>?>> ProbeDataPaths { get; init; } =
        static (_, _) => Task.FromResult<IReadOnlySet<int>?>(null);

    /// <summary>Receives each service of an <see cref="ActivationRequest"/>. It must not block.</summary>
    public Action<ServiceId> Activate { get; init; } = static _ => { };

    public IPlugins Plugins { get; init; } = NoPlugins.Instance;

    public DateTimeOffset Now => Time.GetUtcNow();
}
