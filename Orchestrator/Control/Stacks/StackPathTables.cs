using Orchestrator.Control.Volumes;

namespace Orchestrator.Control.Stacks;

/// <summary>Reads and writes the <see cref="StackPathTable"/> of a stack. Pure. States are scoped to one namespace.
/// </summary>
public static class StackPathTables
{
    public static StackPathTable? Find(StateSnapshot state, string stack) =>
        state.All(StoredKinds.StackPathTables).GetValueOrDefault(StackRevision.PrefixOf(state.Scope!, stack));

    /// <summary>Replaces the stack's table. A new table also deletes those that no longer describe any data, so that
    /// short-lived stacks do not fill the store.</summary>
    public static List<Change> Replace(
        StateSnapshot state, string stack, ImmutableArray<RecordedPath> paths, DateTimeOffset now)
    {
        if (Find(state, stack) is { } stored)
            return [Change.Update(stored with { Paths = paths, Meta = stored.Meta.Touched(now) })];
        var table = new StackPathTable
        {
            Stack = stack, Namespace = state.Scope!, Paths = paths, Meta = ObjectMeta.New(now),
        };
        var stacksWithServices = state.Services.Values.Select(StackObjects.StackOf).ToHashSet();
        var obsolete = state.All(StoredKinds.StackPathTables).Values
            .Where(other => !stacksWithServices.Contains(other.Stack) && !HasVolume(state, other));
        return [.. obsolete.Select(Change.Delete), Change.Create(table)];
    }

    /// <summary>A nested path has its data in the volume of a parent.</summary>
    private static bool HasVolume(StateSnapshot state, StackPathTable table) => table.Paths
        .SelectMany(path => PathNames.WithParents(path.VolumePath))
        .SelectMany(path => PathNames.VolumesOf(table.Stack, path))
        .Any(volume => state.CopiesOf(EngineNames.Of(table.Namespace, volume)).Any());
}
