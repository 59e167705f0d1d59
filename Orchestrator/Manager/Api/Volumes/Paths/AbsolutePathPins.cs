using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Applies <see cref="AbsolutePaths"/> to one write of a service, with the facts that nodes report.</summary>
internal sealed class AbsolutePathPins(IReadOnlyDictionary<string, PathFacts> facts)
{
    /// <summary>Those of the last call of <see cref="Changes"/>.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>Asks no node for a caller who may not mount host paths: admission refuses that write.</summary>
    public static async Task<AbsolutePathPins> ExamineAsync(
        ManagerContext manager, ServiceSpec spec, CancellationToken ct)
    {
        var paths = new AbsolutePaths(manager.State, spec with { Namespace = manager.Namespace }).ToExamine.ToList();
        if (paths.Count > 0 && !manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount)))
            paths.Clear();
        return new(await manager.PathSearch.ExamineEachAsync(manager, paths, ct));
    }

    /// <param name="state">before the spec is stored</param>
    public IEnumerable<Change> Changes(StateSnapshot state, ServiceSpec spec, DateTimeOffset now)
    {
        var paths = new AbsolutePaths(state, spec);
        var changes = paths.Pin(facts, now);
        Warnings = paths.Warnings;
        return changes;
    }
}
