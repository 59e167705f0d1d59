using Orchestrator.Control.Networks;
using Orchestrator.Control.Safety;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Networks;

internal static class NetworkWrites
{
    /// <summary>The wait for stopping tasks: a stack's networks are removed right after its services.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan DetachmentDelay = TimeSpan.FromSeconds(3);

    private const int MaxListed = 10;

    public static async Task<NetworkId> CreateAsync(ManagerContext manager, NetworkSpec spec, CancellationToken ct)
    {
        NetworkValidator.Check(spec);
        NetworkPrivileges.RequireToCreate(manager.Caller, spec);
        var network = new SwarmNetwork
        {
            Id = NetworkId.From(manager.Ids.Next()), Meta = ObjectMeta.New(manager.Time.GetUtcNow()), Spec = spec,
            Namespace = manager.Namespace,
        };
        await manager.CommitAsync(state =>
        {
            if (state.NetworkNamed(spec.Name) is not null)
                throw ApiException.Conflict($"network with name {spec.Name} already exists");
            if (spec.Ingress && state.Networks.Values.FirstOrDefault(other => other.Spec.Ingress) is { } ingress)
                throw ApiException.Conflict($"ingress network ({ingress.Id}) is already present: {ingress.Spec.Name}. "
                    + "Remove it first; that is possible while no service publishes ports through the routing mesh",
                    ErrorCodes.InUse);
            var cluster = state.Cluster ?? throw ApiException.Unavailable("the cluster is not set up yet");
            if (!Subnets.TryAllocate(state, network, out var allocated, out var problem))
                throw ApiException.Bad(problem);
            return [Change.Create(allocated), Change.Update(cluster with { LastNetwork = allocated.Number })];
        }, ct);
        return network.Id;
    }

    public static async Task RemoveAsync(ManagerContext manager, string name, CancellationToken ct)
    {
        var network = Lookups.Network(manager.State, name);
        NetworkPrivileges.RequireToRemove(manager.Caller, network);
        // After either timeout, the error names the remaining users.
        await manager.WaitUntilAsync(state => !MayBeDetaching(state, network.Id), DetachmentDelay, ct);
        await manager.WaitUntilAsync(state => !AreUsersStopping(state, network.Id), StopTimeout, ct);
        await manager.CommitAsync(state => Removal(state, Lookups.Network(state, network.Id.Value)), ct);
    }

    /// <summary>Removes unused networks, except the ingress network and shared ones, and returns their names.</summary>
    public static async Task<ImmutableArray<string>> PruneAsync(
        ManagerContext manager, Func<SwarmNetwork, bool> filter, CancellationToken ct)
    {
        ImmutableArray<SwarmNetwork> unused = [.. Unused(manager.State)];
        if (unused.IsEmpty)
            return [];
        await manager.CommitAsync(state =>
        {
            unused = [.. Unused(state)];
            return unused.Select(Change.Delete);
        }, ct);
        return [.. unused.Select(network => network.Spec.Name)];

        IEnumerable<SwarmNetwork> Unused(StateSnapshot state)
        {
            var inUse = new InUse(state);
            return state.Networks.Values.Where(network => network is { Spec.Ingress: false, SharedWith.IsEmpty: true }
                && network.Namespace == manager.Namespace && filter(network) && !inUse.IsUsed(network.Id));
        }
    }

    /// <summary>Whether only standalone containers use the network. One may have just been detached, because its node
    /// reports that only after the Docker engine has responded to the client.</summary>
    private static bool MayBeDetaching(StateSnapshot state, NetworkId network) =>
        NetworkUsers.IncludingUpdates(state, network) is { Containers.IsEmpty: false, Services.IsEmpty: true };

    /// <summary>Whether waiting can free the network: its only users are terminating tasks, or removed services that
    /// stop after their dependents. Tasks on lost nodes are not worth waiting for.</summary>
    private static bool AreUsersStopping(StateSnapshot state, NetworkId network)
    {
        var users = NetworkUsers.Of(state, network);
        if (!users.Services.IsEmpty || !users.Containers.IsEmpty || !users.Names.IsEmpty)
            return false;
        var hasUserToAwait = !users.Removed.IsEmpty || users.Tasks.Any(task => !IsNodeLost(state, task));
        return hasUserToAwait && users.Tasks.All(task => IsTerminating(state, task));
    }

    private static bool IsTerminating(StateSnapshot state, ServiceTask task) =>
        !task.IsDesiredToRun() || state.Service(task.ServiceId) is null;

    private static bool IsNodeLost(StateSnapshot state, ServiceTask task) =>
        state.Node(task.NodeId) is not { IsDown: false };

    /// <summary>A task that is terminating on a lost node may never report its exit, so it blocks no removal.</summary>
    public static bool IsAbandoned(StateSnapshot state, ServiceTask task) =>
        IsTerminating(state.AllNamespaces, task) && IsNodeLost(state, task);

    public static Change Detach(ServiceTask task, NetworkId network) =>
        Change.Update(task with { Addresses = [.. task.Addresses.Where(address => address.Network != network)] });

    private static IEnumerable<Change> Removal(StateSnapshot state, SwarmNetwork network)
    {
        if (IsUsedByOtherNamespace(state.AllNamespaces, network))
            throw ApiException.Bad($"network {network.Spec.Name} is in use in another namespace", ErrorCodes.InUse);
        if (network.Spec.Ingress
            && state.Services.Values.FirstOrDefault(service => !service.IngressPorts.IsEmpty) is { } publisher)
            throw ApiException.Bad($"ingress network {network.Spec.Name} cannot be removed because service "
                + $"{Name(publisher)} depends on it: the service publishes ports through the routing mesh",
                ErrorCodes.InUse);
        // Any user in this namespace blocks the removal. Abandoned tasks of all namespaces are detached instead.
        var users = NetworkUsers.IncludingUpdates(state, network.Id);
        var abandoned = NetworkUsers.Of(state.AllNamespaces, network.Id).Tasks
            .Where(task => IsAbandoned(state, task)).ToArray();
        var listedTasks = users.Services.IsEmpty ? users.Tasks.Except(abandoned) : [];
        string[] inUse =
        [
            .. users.Services.Select(service => $"service {Name(service)}"),
            .. users.Removed.Select(gone => $"the removed service {gone.Spec.Name}, which stops after its dependents"),
            .. users.Names.Select(name => $"service name {name.Spec.Name}"),
            .. users.Containers.Select(user => $"a container on node {NodeName(state, user.NodeId)}"),
            .. listedTasks.Select(task => $"task {state.NameOf(task)} on node {NodeName(state, task.NodeId)}"),
        ];
        if (inUse.Length > 0)
            throw ApiException.Bad(
                $"network {network.Spec.Name} is in use by {ShortList.Of(inUse, MaxListed)}", ErrorCodes.InUse);
        return abandoned.Select(task => Detach(task, network.Id)).Append(Change.Delete(network));
    }

    private static bool IsUsedByOtherNamespace(StateSnapshot state, SwarmNetwork network)
    {
        var users = NetworkUsers.IncludingUpdates(state, network.Id);
        var specs = users.Tasks.Where(task => !IsAbandoned(state, task)).Select(state.SpecOf)
            .Concat(users.Services.Select(service => service.Spec)).Concat(users.Removed.Select(gone => gone.Spec));
        return specs.Any(spec => spec.Namespace != network.Namespace)
            || users.Names.Any(name => name.Namespace != network.Namespace);
    }

    private static string Name(Service service) => $"{service.Spec.Name} ({service.Id})";

    private static string NodeName(StateSnapshot state, NodeId? id) =>
        state.Node(id)?.Description.Hostname is { Length: > 0 } host ? host : $"{id}";
}
