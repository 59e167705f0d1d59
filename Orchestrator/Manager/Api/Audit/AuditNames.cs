using Orchestrator.Control.Store;
using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Names the stored objects that a request acts on. Pure.</summary>
internal static class AuditNames
{
    /// <summary>More would exceed the length of an entry's target.</summary>
    private const int MaxObjects = 100;

    private static readonly Dictionary<string, Table[]> TablesByKind = StoredKinds.All.ToDictionary(
        kind => kind.Name.Replace(' ', '-'), kind => new[] { kind.Table }, StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Names the changed objects of the permission's kind, with their added and removed grants and limits. Omits
    /// objects that change only as a side effect, such as the services of a rotated secret.
    /// </summary>
    /// <returns>null if there are none</returns>
    public static string? OfChanges(Permission permission, StateSnapshot state, ImmutableArray<Change> changes)
    {
        var tables = TablesOf(permission);
        List<string> names = [];
        foreach (var change in changes)
        {
            if (change.Kind == ChangeKind.Precondition || !tables.Contains(change.Table) || names.Count == MaxObjects)
                continue;
            var text = Describe(state, change);
            if (text.Length > 0 && !names.Contains(text))
                names.Add(text);
        }
        names.Sort(StringComparer.Ordinal);
        return names.Count > 0 ? string.Join(", ", names) : null;
    }

    /// <returns>null unless the text is the full ID of an object of the permission's kind</returns>
    public static string? OfId(Permission permission, StateSnapshot state, string id) => TablesOf(permission)
        .Select(table => NameIn(state, StoredKinds.Of(table).Find(state, id))).FirstOrDefault(name => name is not null);

    public static string? NameOf(IStoreObject? value) => value switch
    {
        Service service => service.Spec.Name,
        SwarmNetwork network => network.Spec.Name,
        ServiceNameRecord name => name.Spec.Name,
        SecretOrConfig file => file.Name,
        Volume volume => EngineNames.DisplayName(volume.Name),
        VolumeMove move => string.Join(", ", move.Volumes.Select(EngineNames.DisplayName)),
        Node node => node.Description.Hostname,
        ServiceAccount account => account.Name,
        User or EventWebhook or StandaloneContainer => value.UniqueName,
        ClusterNamespace or CustomRole or IdentityProvider or WebUiToken or DeployWebhook => value.Key,
        _ => null,
    };

    private static Table[] TablesOf(Permission permission) => permission.Kind switch
    {
        "access-settings" => [Table.AccessSettings],
        "container" => [Table.Standalones],
        "event-webhook" => [Table.Hooks],
        "placement" => [Table.Tasks],
        _ => TablesByKind.GetValueOrDefault(permission.Kind, []),
    };

    private static string Describe(StateSnapshot state, Change change)
    {
        if (change.Value is Service service) // the most frequent change has no grants or limits
            return NameIn(state, service)!;
        var old = StoredKinds.Of(change.Table).Find(state, change.Key);
        var (before, after) = (GrantsAndLimitsOf(old), GrantsAndLimitsOf(change.Value ?? old));
        string?[] parts =
        [
            NameIn(state, change.Value ?? old),
            .. after.Except(before).Select(added => $"+{added}"),
            .. before.Except(after).Select(removed => $"-{removed}"),
        ];
        return string.Join(' ', parts.OfType<string>());
    }

    /// <summary>The entry of a cluster-wide request has no namespace, so its names are qualified.</summary>
    private static string? NameIn(StateSnapshot state, IStoreObject? value) => value switch
    {
        ServiceTask task => NameIn(state, state.Service(task.ServiceId)),
        DeployWebhook webhook when state.Service(webhook.ServiceId) is { } service => $"{webhook.Key} of {service.Spec.Name}",
        INamespaced namespaced when state.Scope is null && NameOf(value) is { } name =>
            Namespaces.Qualify(namespaced.Namespace, name),
        _ => NameOf(value),
    };

    private static IEnumerable<string> GrantsAndLimitsOf(IStoreObject? value) => value switch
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
