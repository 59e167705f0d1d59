using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

/// <summary>Lookups and edits of <see cref="Volume"/> records. Each record is one node's copy of a volume.</summary>
public static class VolumeCopies
{
    /// <param name="name">in the form of <see cref="Volume.Name"/></param>
    public static IEnumerable<Volume> CopiesOf(this StateSnapshot state, string name) =>
        state.Volumes.StartingWith($"{name}/").Select(pair => pair.Value);

    internal static IEnumerable<Volume> CopiesOn(this StateSnapshot state, string name, NodeId? node) =>
        state.Volumes.StartingWith($"{name}/{node?.Value}/").Select(pair => pair.Value);

    /// <summary>A stale copy keeps its data, but serves no replica.</summary>
    internal static Volume AsStale(this Volume copy) => copy with { IsStale = true, Slots = [] };

    internal static Volume WithLineageId(this Volume copy, string id) => copy with { StoredDataId = id };

    internal static Volume WithGeneration(this Volume copy, long value) => copy with { StoredGeneration = value };

    /// <summary>The command with which a user makes the tasks mount this copy.</summary>
    public static string ResetCommand(this Volume copy) => $"swarmnet volume reset --node {copy.Hostname} "
        + (copy.IsFolder ? copy.PathArguments() : $"--copy {copy.EngineName} {EngineNames.Arguments(copy.Name)}");

    public static string Subject(this Volume copy) =>
        copy.HostPath is { } path ? $"path {path.Source}" : $"volume {copy.DisplayName}";

    /// <summary>The arguments that select a host path in a suggested command.</summary>
    public static string PathArguments(this Volume copy) =>
        ShellWords.Quote(copy.HostPath!.Source) + Namespaces.Flag(copy.Namespace);

    /// <summary>Whether the replica of a task that mounts the name has its data in this copy. A bound copy serves all
    /// replicas, and another one those that it lists.</summary>
    internal static bool Serves(this Volume copy, StateSnapshot state, ServiceTask task) => copy.HostPath is null
        ? copy.IsBound || copy.Slots.Contains(state.NameOf(task))
        : PathCopies.Of(state, state.SpecOf(task), task.Slot).Exists(own => own.NodeId == copy.NodeId);

    /// <summary>For the volumes of one task, which are consistent only with each other.</summary>
    internal static string ResetCommand(this IEnumerable<Volume> copies) =>
        string.Join(" && ", copies.Select(copy => copy.ResetCommand()));
}
