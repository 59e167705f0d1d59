using System.Collections.Concurrent;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Which container names an engine had when it last responded.</summary>
internal sealed class ContainerNameCache
{
    private const int MaxNames = 1000;

    private readonly ConcurrentDictionary<string, bool> _names = new(StringComparer.Ordinal);

    public void Record(string name, bool exists)
    {
        if (_names.Count >= MaxNames)
            _names.Clear();
        _names[name] = exists;
    }

    /// <returns>null if unknown</returns>
    public bool? Existed(string name) => _names.TryGetValue(name, out var exists) ? exists : null;
}
