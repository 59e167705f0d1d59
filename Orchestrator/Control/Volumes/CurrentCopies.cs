using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Volumes;

/// <summary>Resolves a volume name for <c>docker run -v</c> to a copy: the volume's data on one node. Pure.</summary>
/// <remarks>A name has either one bound copy, like a local PersistentVolume, or independent per-node copies. A copy is
/// active ("current" in messages) while tasks may mount it, and stale once another copy has replaced it.</remarks>
public static class CurrentCopies
{
    /// <summary>The bound copy, or else the active per-node copies. Empty if the name has no active copy.</summary>
    public static Volume[] Of(StateSnapshot state, string name)
    {
        var active = CopiesOf(state, name).Where(copy => copy.IsActive).ToArray();
        return Array.Find(active, copy => copy.IsBound) is { } bound ? [bound] : active;
    }

    /// <summary>The Docker volume that a container on this node mounts for the name, or why that is rejected.</summary>
    public static ResolvedVolume On(StateSnapshot state, NodeId node, string name)
    {
        var copies = CopiesOf(state, name).ToArray();
        var unchanged = new ResolvedVolume { Name = name, EngineName = name };
        // After a cluster restore, the state may lack copies until the nodes have reported their volumes.
        if (PendingReports.IsAwaited(state.Node(node)))
            return unchanged with { Refusal = PendingReports.WaitMessage(state.Node(node)!) };
        var restoreWait = new PendingReports(state, default).ReasonToWait(name, failsOver: false);
        if (Array.Find(copies, copy => copy.IsActive && copy.NodeId == node) is { } own)
            return unchanged with { EngineName = own.EngineName, Refusal = restoreWait ?? RefusalFor(state, own) };
        return unchanged with { Refusal = RefusalWithoutCopy(state, node, name, copies, restoreWait) };
    }

    /// <returns>why a node without an active copy must not mount the name; empty if it may</returns>
    private static string RefusalWithoutCopy(
        StateSnapshot state, NodeId node, string name, Volume[] copies, string? restoreWait)
    {
        var wouldMountStaleCopy = copies.Any(copy => copy.NodeId == node && copy.EngineName == name);
        var isUserVolume = state.Node(node)?.Description.Volumes?.Find(name) is { Id.Length: 0, Identity: null };
        if (!wouldMountStaleCopy && isUserVolume)
            return ""; // the user created this volume directly in Docker, so it is not one of the copies
        if (copies.Length == 0)
            return restoreWait ?? ""; // the engine would create it empty, but an unreported node may have the data
        return Of(state, name) switch
        {
            [{ IsPerNode: true }, ..] when !wouldMountStaleCopy => "", // each node may have its own
            [var first, ..] => $"the current copy of volume {name} is on node {first.Hostname}",
            _ => $"volume {name} has no current copy: start its service, or return to a stale copy with "
                + $"swarmnet volume reset --node {copies[0].Hostname} {EngineNames.Arguments(name)}",
        };
    }

    /// <summary>The warning for an operation that leaves a stale copy on a node before version 0.4.</summary>
    /// <returns>null unless the node's version is too old to resolve volume names for <c>docker run</c></returns>
    public static string? OlderNodeWarning(Node? node, string name) =>
        node?.Description is { RunsImages: true } host && !host.Abilities.HasFlag(AgentAbilities.DataSafety)
            ? $"node {host.Hostname} runs an older version of swarmnet, so docker run -v {name} there will not mount "
                + "the current copy: upgrade the node"
            : null;

    private static string RefusalFor(StateSnapshot state, Volume copy)
    {
        if (copy.Lock is { StopsTasks: true } or { IsLoading: true }) // locked by an operation, such as a move
            return $"{VolumeLocks.ReasonOf(copy)}: try again when that has finished";
        var inventory = state.Node(copy.NodeId)?.Description.Volumes;
        var (reference, found) = (VolumeReference.To(copy), inventory?.Find(copy.EngineName));
        if (reference.IsSuperseded(found))
            return $"volume {copy.Name} has a newer copy: {reference.SupersededAdvice(copy.Hostname)}";
        // The engine would silently recreate a deleted volume without its data.
        return IsDeleted(state, copy)
            ? $"volume {copy.Name} is missing: {VolumeAdvice.Lost(EngineNames.Arguments(copy.Name))}"
            : "";
    }

    /// <summary>Omits the copies that were deleted through Docker and that no service needs.</summary>
    private static IEnumerable<Volume> CopiesOf(StateSnapshot state, string name) =>
        state.Volumes.StartingWith($"{name}/").Select(row => row.Value)
            .Where(copy => !IsDeleted(state, copy) || new InUse(state).Volumes.ServicesOf(copy).Any());

    /// <summary>A new copy is missing from its node's report too, but it is not marked as labelled yet.</summary>
    private static bool IsDeleted(StateSnapshot state, Volume copy) =>
        copy.IsLabelled && new VolumeUsers(state).IsMissing(copy)
        && state.Node(copy.NodeId)!.Description.Volumes?.Find(copy.EngineName) is null;
}
