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

    /// <summary>Takes the first changed object that has a name.</summary>
    public void Describe(StateSnapshot state, ImmutableArray<Change> changes) => Name = changes
        .Where(change => change.Kind != ChangeKind.Require)
        .Select(change => NameOf(change.Value ?? StoredKinds.Of(change.Table).Find(state, change.Key)))
        .FirstOrDefault(name => name is not null) ?? Name;

    public static string? NameOf(IStoreObject? value) => value switch
    {
        Service service => service.Spec.Name,
        SwarmNetwork network => network.Spec.Name,
        TaskFile file => file.Name,
        Volume volume => volume.Name,
        Node node => node.Description.Hostname,
        ServiceAccount account => account.Name,
        User or Hook or StandaloneContainer => value.UniqueName,
        ClusterNamespace or CustomRole or IdentityProvider or PageToken or ServiceHook => value.Key,
        _ => null,
    };
}
