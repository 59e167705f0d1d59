using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Names the stored objects that a request acts on, for its audit log entry. Pure.</summary>
internal static class AuditNames
{
    /// <summary>More would exceed the length of an entry's target.</summary>
    private const int MaxObjects = 100;

    private static readonly Dictionary<string, Table> TablesByKind = StoredKinds.All.ToDictionary(
        kind => kind.Name.Replace(' ', '-'), kind => kind.Table, StringComparer.OrdinalIgnoreCase);

    /// <summary>Names the changed objects of the permission's kind, with their added and removed role bindings,
    /// permissions and quotas. Omits side effects, such as changes to the services of a rotated secret.</summary>
    /// <returns>null if there are none</returns>
    public static string? OfChanges(Permission permission, StateSnapshot state, ImmutableArray<Change> changes)
    {
        var table = TableOf(permission);
        var names = changes.Where(change => change.Kind != ChangeKind.Precondition && change.Table == table)
            .Select(change => Describe(state, change)).Where(text => text.Length > 0).Distinct().Take(MaxObjects);
        return Wire.OrNull(string.Join(", ", names.Order(StringComparer.Ordinal)));
    }

    /// <returns>null unless the text is the full ID of an object of the permission's kind</returns>
    public static string? OfId(Permission permission, StateSnapshot state, string id) =>
        TableOf(permission) is { } table ? NameIn(state, StoredKinds.Of(table).Find(state, id)) : null;

    public static string? NameOf(IStoreObject? value) => value switch
    {
        Service service => service.Spec.Name,
        SwarmNetwork network => network.Spec.Name,
        ServiceNameRecord name => name.Spec.Name, // like a Kubernetes Service
        SecretOrConfig file => file.Name,
        Volume volume => volume.HostPath?.Source ?? volume.DisplayName,
        VolumeMove move => string.Join(", ", move.Volumes.Select(EngineNames.DisplayName)),
        Node node => node.Description.Hostname,
        ServiceAccount account => account.Name,
        User or EventWebhook or StandaloneContainer => value.UniqueName,
        ClusterNamespace or CustomRole or IdentityProvider or WebUiToken or DeployWebhook => value.Key,
        _ => null,
    };

    private static Table? TableOf(Permission permission) => permission.Kind switch
    {
        "access-settings" => Table.AccessSettings,
        "container" => Table.Standalones, // containers of docker run
        "event-webhook" => Table.Hooks,
        "placement" => Table.Tasks,
        _ => TablesByKind.TryGetValue(permission.Kind, out var table) ? table : null,
    };

    private static string Describe(StateSnapshot state, Change change)
    {
        if (change.Value is Service service) // the most frequent change has no access rules or quotas
            return NameIn(state, service)!;
        var old = StoredKinds.Of(change.Table).Find(state, change.Key);
        var (before, after) = (RulesAndQuotasOf(old), RulesAndQuotasOf(change.Value ?? old));
        var additions = after.Except(before).Select(added => $"+{added}");
        var removals = before.Except(after).Select(removed => $"-{removed}");
        string?[] parts = [NameIn(state, change.Value ?? old), .. additions, .. removals];
        return string.Join(' ', parts.OfType<string>());
    }

    /// <summary>A cluster-wide request (null scope) is logged without a namespace, so names are qualified.</summary>
    private static string? NameIn(StateSnapshot state, IStoreObject? value) => value switch
    {
        ServiceTask task => NameIn(state, state.Service(task.ServiceId)),
        DeployWebhook hook when state.Service(hook.ServiceId) is { } service => $"{hook.Key} of {service.Spec.Name}",
        INamespaced namespaced when state.Scope is null && NameOf(value) is { } name =>
            Namespaces.Qualify(namespaced.Namespace, name),
        _ => NameOf(value),
    };

    private static IEnumerable<string> RulesAndQuotasOf(IStoreObject? value) => value switch
    {
        IRoleHolder holder => holder.RoleBindings.Select(binding => binding.ToString()),
        CustomRole role => role.Permissions.Select(permission => permission.Replace(' ', ':')),
        AccessSettings settings => settings.Addresses.Concat(settings.AllowedRegistries),
        SwarmNetwork network => network.SharedWith.Select(Namespaces.FromStored),
        ClusterNamespace { Quota: var quota, Queue: var queue } => new[]
        {
            $"nanocpus={quota.NanoCpus}", $"memory={quota.MemoryBytes}", $"tasks={quota.Tasks}", $"ports={quota.Ports}",
        }.Where(limit => !limit.EndsWith('=')).Concat(queue?.Describe() ?? []),
        _ => [],
    };
}
