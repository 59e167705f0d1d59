using System.Collections.Concurrent;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Caches this cluster's container IDs, so that the ownership check needs no engine call.</summary>
internal sealed class OwnedContainers
{
    /// <summary>By id: whether the container is known to have joined all of its networks.</summary>
    private volatile ConcurrentDictionary<string, bool> _ids = new(StringComparer.Ordinal);

    public bool Contains(string id) => _ids.ContainsKey(id);

    public bool IsConnected(string id) => _ids.GetValueOrDefault(id);

    public void Add(string id) => _ids.TryAdd(id, false);

    public void AddConnected(string id) => _ids[id] = true;

    public void Remove(string id) => _ids.TryRemove(id, out _);

    /// <summary>Called with each full container listing, which bounds the cache's size. An ID that is added at the same
    /// time may be lost, which only causes another engine call.</summary>
    public void Replace(IEnumerable<string> ids) => _ids = new ConcurrentDictionary<string, bool>(
        ids.Select(id => KeyValuePair.Create(id, IsConnected(id))));
}
