using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Queues;

namespace Orchestrator.Manager.Api.Quotas;

internal sealed class NamespaceEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/namespaces";
    private const int MaxNamespaces = 1000;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, "namespace");
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, "namespace");
        routes.MapPost($"{Path}/{{name}}/update", UpdateAsync).Requires(Verb.Update, "namespace");
        routes.MapDelete($"{Path}/{{name}}", RemoveAsync).Requires(Verb.Delete, "namespace");
        new QueueEndpoints(context).Map(routes);
    }

    /// <summary>Lists the namespaces in which the caller has a role. The selected namespace need not exist.</summary>
    private Task ListAsync(HttpContext http)
    {
        var state = (context.Manager ?? throw NodeRoleErrors.NotManager(context.Node.Status)).Store.Current;
        var (caller, rows) = (Caller.Of(http), state.All(StoredKinds.Namespaces));
        var list = rows.Keys.Prepend(Namespaces.Default).Distinct()
            .Where(caller.HasRoleIn)
            .Select(name => rows.GetValueOrDefault(name) ?? new() { Name = name })
            .Select(row => ToDto(row, QuotaUsage.Of(state, row.Name))).ToList();
        return Respond.JsonAsync(http, list, AccessJson.Wire.IReadOnlyListNamespaceDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.NamespaceDto);
        await CreateAsync(manager, request, http.RequestAborted).ThenEmptyAsync(http, StatusCodes.Status201Created);
    }

    public static Task CreateAsync(ManagerContext manager, NamespaceDto request, CancellationToken ct)
    {
        if (!Namespaces.IsValid(request.Name))
            throw ApiException.Bad($"Name: a namespace's name has {Namespaces.Rule}");
        var row = Apply(manager, New(manager, request.Name), request);
        return manager.CommitAsync(state =>
        {
            if (row.Name == Namespaces.Default || state.All(StoredKinds.Namespaces).ContainsKey(row.Name))
                throw ApiException.Conflict($"namespace {row.Name} already exists");
            if (state.All(StoredKinds.Namespaces).Count >= MaxNamespaces)
                throw ApiException.Conflict($"the limit of {MaxNamespaces} namespaces is reached");
            return WithPreconditions(state, Change.Create(row), request);
        }, ct);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var (manager, name) = (context.RequireManager(http), http.RouteText("name"));
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.NamespaceDto);
        await UpdateAsync(manager, name, request, http.RequestAborted).ThenEmptyAsync(http);
    }

    public static Task UpdateAsync(ManagerContext manager, string name, NamespaceDto request, CancellationToken ct)
    {
        if (request.Name.Length > 0 && request.Name != name)
            throw ApiException.Bad("Name: a namespace cannot be renamed");
        return manager.CommitAsync(
            state => name == Namespaces.Default && !state.All(StoredKinds.Namespaces).ContainsKey(name)
                ? WithPreconditions(state, Change.Create(Apply(manager, New(manager, name), request)), request)
                : WithPreconditions(state, Change.Update(Apply(manager, Find(state, name), request)), request),
            ct);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var name = http.RouteText("name");
        if (name == Namespaces.Default)
            throw ApiException.Bad("the namespace default cannot be removed");
        await context.RequireManager(http).CommitAndRespondAsync(http, state =>
        {
            // The record of a folder has no data of its own, so it does not block the removal.
            Change[] history =
            [
                .. StackRetention.DeleteAll(state.In(name)),
                .. state.In(name).Volumes.Values.Where(copy => copy.IsFolder).Select(Change.Delete),
            ];
            var withoutHistory = StateStore.After(state, Transaction.Of(history), out _)!;
            var referenceIndexPrefix = IndexKey.OnNamespace(name);
            RemovalBlockers.RequireNone(withoutHistory, referenceIndexPrefix, $"namespace {name}");
            var row = Find(state, name);
            RequireNoLeftovers(state.In(name), name);
            return [.. history, Change.Delete(row)];
        }, StatusCodes.Status204NoContent);
    }

    /// <summary>Leftover revisions and Docker volumes are not in the store's index of references to the namespace, but
    /// a new namespace of this name would inherit them.</summary>
    private static void RequireNoLeftovers(StateSnapshot view, string name)
    {
        if (view.Revisions.Values.FirstOrDefault() is { } revision)
            throw ApiException.Conflict(
                $"namespace {name} still has tasks or revisions of the removed service {revision.Spec.Name}: try "
                + "again when its tasks have stopped; if their node is down, bring it back or remove it",
                ErrorCodes.InUse);
        foreach (var node in view.Nodes.Values)
            foreach (var volume in node.Description.Volumes?.Volumes ?? [])
                if (EngineNames.NamespaceOf(volume.Name) == name)
                    throw ApiException.Conflict(
                        $"namespace {name} still has a volume on node {node.Description.Hostname}: run docker volume "
                        + $"rm {volume.Name} there, or remove the node", ErrorCodes.InUse);
    }

    private static ClusterNamespace New(ManagerContext manager, string name) =>
        new() { Name = name, Meta = ObjectMeta.New(manager.Time.GetUtcNow()) };

    private static ClusterNamespace Find(StateSnapshot state, string name) =>
        state.All(StoredKinds.Namespaces).GetValueOrDefault(name)
        ?? throw ApiException.Missing($"namespace {name} not found");

    private static ClusterNamespace Apply(ManagerContext manager, ClusterNamespace row, NamespaceDto request)
    {
        var quota = request.Quota;
        var queue = request.Queue is null ? row.Queue : QueueMapper.Apply(row.Queue, request.Queue);
        return row with
        {
            Meta = row.Meta.Touched(manager.Time.GetUtcNow()),
            Quota = new Quota
            {
                NanoCpus = Limit("NanoCPUs", quota?.NanoCpus, row.Quota.NanoCpus),
                MemoryBytes = Limit("MemoryBytes", quota?.MemoryBytes, row.Quota.MemoryBytes),
                Tasks = Limit("Tasks", quota?.Tasks, row.Quota.Tasks),
                Ports = Limit("Ports", quota?.Ports, row.Quota.Ports),
            },
            Queue = queue,
        };
    }

    /// <summary>The resources guaranteed to all namespaces' queues must fit the cluster. So a write that sets a
    /// guarantee commits only if no other namespace has changed since that check.</summary>
    private static Change[] WithPreconditions(StateSnapshot state, Change change, NamespaceDto request)
    {
        if (request.Queue?.Guarantees is not { Count: > 0 })
            return [change];
        QueueMapper.RequireCapacity(state, (ClusterNamespace)change.Value!);
        var otherNamespaces = state.All(StoredKinds.Namespaces).Values.Where(row => row.Name != change.Key);
        return [change, .. otherNamespaces.Select(Change.Precondition)];
    }

    private static long? Limit(string field, long? requested, long? stored) => requested switch
    {
        null => stored,
        -1 => null,
        >= 0 => requested,
        _ => throw ApiException.Bad($"Quota.{field} must not be negative, except -1 for no limit"),
    };

    private static NamespaceDto ToDto(ClusterNamespace row, QuotaUsage used) => new()
    {
        Name = row.Name,
        Quota = new()
        {
            NanoCpus = row.Quota.NanoCpus, MemoryBytes = row.Quota.MemoryBytes, Tasks = row.Quota.Tasks,
            Ports = row.Quota.Ports,
        },
        Queue = row.Queue is null ? null : QueueMapper.ToDto(row.Queue),
        Used = new()
        {
            NanoCpus = long.CreateSaturating(used.NanoCpus), MemoryBytes = long.CreateSaturating(used.MemoryBytes),
            Tasks = long.CreateSaturating(used.Tasks), Ports = long.CreateSaturating(used.Ports),
        },
    };
}
