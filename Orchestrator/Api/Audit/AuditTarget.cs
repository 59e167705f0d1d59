using Microsoft.AspNetCore.Http;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Audit;

/// <summary>A request feature: the object that the request acts on, by name, since paths often hold ids.</summary>
/// <param name="record">writes the request's entry</param>
internal sealed class AuditTarget(Action<AuditTarget> record)
{
    private int _isComplete;

    public string? Name { get; set; }

    /// <summary>The handler has taken over the connection, so the response has no status.</summary>
    public bool IsHijacked { get; private set; }

    /// <summary>The request failed although its status says otherwise.</summary>
    public bool HasFailed { get; private set; }

    /// <inheritdoc cref="HasFailed"/>
    public static void Fail(HttpContext http) => http.Features.Get<AuditTarget>()?.HasFailed = true;

    public void Hijacked()
    {
        IsHijacked = true;
        Complete();
    }

    /// <summary>Records the request, unless it was recorded already.</summary>
    public void Complete()
    {
        if (Interlocked.Exchange(ref _isComplete, 1) == 0)
            record(this);
    }

    /// <summary>Takes the first changed object that has a name, with its changes to who may do what.</summary>
    public void Describe(StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var change in changes.Where(change => change.Kind != ChangeKind.Require))
        {
            var old = StoredKinds.Of(change.Table).Find(state, change.Key);
            var (before, after) = (PolicyOf(old), PolicyOf(change.Value ?? old));
            string[] words =
            [
                .. NameOf(change.Value ?? old) is { } name ? [name] : Array.Empty<string>(),
                .. after.Except(before).Select(added => $"+{added}"),
                .. before.Except(after).Select(removed => $"-{removed}"),
            ];
            if (words.Length == 0)
                continue;
            Name = string.Join(' ', words);
            return;
        }
    }

    private static IEnumerable<string> PolicyOf(IStoreObject? value) => value switch
    {
        IRoleHolder holder => holder.RoleBindings.Select(binding => binding.ToString()),
        CustomRole role => role.Permissions.Select(permission => permission.Replace(' ', ':')),
        AccessSettings settings => settings.Addresses.Concat(settings.AllowedRegistries),
        ClusterNamespace { Quota: var quota, Queue: var queue } => new[]
        {
            $"nanocpus={quota.NanoCpus}", $"memory={quota.MemoryBytes}", $"tasks={quota.Tasks}", $"ports={quota.Ports}",
        }.Where(limit => !limit.EndsWith('=')).Concat(queue?.Describe() ?? []),
        _ => [],
    };

    public static string? NameOf(IStoreObject? value) => value switch
    {
        Service service => service.Spec.Name,
        SwarmNetwork network => network.Spec.Name,
        ServiceNameRecord name => name.Spec.Name,
        TaskFile file => file.Name,
        Volume volume => volume.Name,
        VolumeMove move => move.Volumes.FirstOrDefault(),
        Node node => node.Description.Hostname,
        ServiceAccount account => account.Name,
        User or Hook or StandaloneContainer => value.UniqueName,
        ClusterNamespace or CustomRole or IdentityProvider or PageToken or ServiceHook => value.Key,
        _ => null,
    };
}
