namespace Orchestrator.Control.Services;

/// <summary>Indexes the services that changes to other objects affect. Updated incrementally.</summary>
internal sealed class ServiceIndex
{
    private readonly HashSet<string> _global = new(StringComparer.Ordinal);

    /// <summary>Keyed by the awaited service's name or ID, as written in the label.</summary>
    private readonly Dictionary<string, HashSet<string>> _dependents = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Global services and global jobs.</summary>
    public IReadOnlyCollection<string> Global => _global;

    /// <summary>The services that name this one as a dependency, as with Compose's <c>depends_on</c>.</summary>
    public IEnumerable<string> DependentsOf(Service? service)
    {
        if (_dependents.Count == 0 || service is null)
            return [];
        return Named(service.Spec.Name).Concat(Named(service.Id.Value));
    }

    public void Update(StateChange change, StateSnapshot before)
    {
        if (change.Keys is { } keys)
        {
            foreach (var key in keys.Where(key => key.Table == Table.Services))
            {
                Remove(before.Services.GetValueOrDefault(key.Key));
                Add(change.Snapshot.Services.GetValueOrDefault(key.Key));
            }
            return;
        }
        _global.Clear();
        _dependents.Clear();
        foreach (var service in change.Snapshot.Services.Values)
            Add(service);
    }

    private void Add(Service? service)
    {
        if (service is null)
            return;
        if (service.Spec.Mode.IsGlobal)
            _global.Add(service.Key);
        foreach (var dependency in ServiceOptions.DependsOn.Of(service.Spec))
            (_dependents.Entry(dependency.Service) ??= []).Add(service.Key);
    }

    private void Remove(Service? service)
    {
        if (service is null)
            return;
        _global.Remove(service.Key);
        foreach (var dependency in ServiceOptions.DependsOn.Of(service.Spec))
            if (_dependents.TryGetValue(dependency.Service, out var waiting) && waiting.Remove(service.Key)
                && waiting.Count == 0)
                _dependents.Remove(dependency.Service);
    }

    private HashSet<string> Named(string name) => _dependents.GetValueOrDefault(name) ?? [];
}
