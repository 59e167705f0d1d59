using Orchestrator.Control.Upgrades;

namespace Orchestrator.Control.Stacks;

/// <summary>Reads and writes the <see cref="ReleasedRules"/> records. Pure.</summary>
public static class ReleasedRuleRecords
{
    /// <summary>Beyond this number, the oldest records are deleted.</summary>
    public const int MaxPerNamespace = 200;

    public static IEnumerable<ReleasedRules> In(StateSnapshot state, string ns) =>
        state.In(ns).All(StoredKinds.ReleasedRules).Values;

    /// <summary>Records what the change of a service releases.</summary>
    /// <param name="remaining">null if the service is removed</param>
    public static IEnumerable<Change> Add(StateSnapshot state, Service old, Service? remaining, DateTimeOffset now) =>
        state.AllowsNewFields() && Takeover.ReleasedBy(old, remaining) is { } released
            ? In(state, old.Namespace).OrderByDescending(one => one.Meta.Version).Skip(MaxPerNamespace - 1)
                .Select(Change.Delete).Append(Change.Create(released with { Meta = ObjectMeta.New(now) }))
            : [];

    /// <summary>Removes from the records what the written services take over.</summary>
    public static IEnumerable<Change> RemoveTaken(StateSnapshot state, IReadOnlyList<Service> written)
    {
        foreach (var stored in written.Select(service => service.Namespace).Distinct().SelectMany(ns => In(state, ns)))
        {
            var rest = written.Where(next => next.Namespace == stored.Namespace)
                .Aggregate(stored, (released, next) => new Takeover(released, state.Service(next.Id), next).Rest);
            if (Takeover.IsEmpty(rest))
                yield return Change.Delete(stored);
            else if (rest.Routes.Length < stored.Routes.Length || rest.Program != stored.Program)
                yield return Change.Update(rest);
        }
    }
}
