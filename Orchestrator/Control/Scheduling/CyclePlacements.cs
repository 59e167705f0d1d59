using System.Runtime.InteropServices;

namespace Orchestrator.Control.Scheduling;

/// <summary>The task-to-node assignments of the current scheduling cycle, with a lookup by service.</summary>
internal sealed class CyclePlacements
{
    private readonly List<(ServiceTask Task, int Node)> _all = [];

    /// <summary>For each indexed placement, the position of the previous one of its service, or -1.</summary>
    private readonly List<int> _previous = [];
    private readonly Dictionary<string, int> _lastOfService = new(StringComparer.Ordinal);

    public int Count => _all.Count;

    public (ServiceTask Task, int Node) this[int at] => _all[at];

    /// <param name="task">the task before its assignment</param>
    /// <param name="node">the candidate's index</param>
    public void Add(ServiceTask task, int node) => _all.Add((task, node));

    /// <summary>Latest first.</summary>
    public IEnumerable<(ServiceTask Task, int Node)> Of(ServiceId service)
    {
        UpdateIndex();
        for (var at = _lastOfService.GetValueOrDefault(service.Value, -1); at >= 0; at = _previous[at])
            yield return this[at];
    }

    /// <summary>The index is built lazily, because new services without affinities need no lookups.</summary>
    private void UpdateIndex()
    {
        for (var at = _previous.Count; at < _all.Count; at++)
        {
            ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(
                _lastOfService, _all[at].Task.ServiceId.Value, out var isKnown);
            _previous.Add(isKnown ? last : -1);
            last = at;
        }
    }
}
