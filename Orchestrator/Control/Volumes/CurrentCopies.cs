using Orchestrator.Control.Safety;

namespace Orchestrator.Control.Volumes;

/// <summary>Decides which node's copy of a volume <c>docker run -v</c> mounts. Pure.</summary>
public static class CurrentCopies
{
    /// <summary>The copies that hold the current data: the bound copy, or else all active ones. May be empty.</summary>
    public static Volume[] Of(StateSnapshot state, string name)
    {
        var active = CopiesOf(state, name).Where(copy => copy.IsActive).ToArray();
        return Array.Find(active, copy => copy.IsBound) is { } bound ? [bound] : active;
    }

    /// <returns><c>NODE/NAME</c> of the copy that tasks mount; null unless the volume has exactly one</returns>
    public static string? QualifiedNameOf(StateSnapshot state, string text) =>
        !text.Contains('/') && Of(state, text) is [var copy] ? $"{copy.NodeId}/{copy.EngineName}" : null;

    /// <summary>If true, <c>docker volume rm</c> must not delete the node's volume of this name.</summary>
    public static bool ResolvesToOtherCopy(StateSnapshot state, string text, Node node) =>
        QualifiedNameOf(state, text) is { } current && current != $"{node.Id}/{text}";

    /// <summary>Resolves the name to the Docker volume to mount on this node, or to a rejection.</summary>
    public static ResolvedVolume On(StateSnapshot state, NodeId node, string name)
    {
        var copies = CopiesOf(state, name).ToArray();
        var resolved = new ResolvedVolume { Name = name, EngineName = name };
        // After a cluster restore, the state may lack copies until the nodes have reported their volumes.
        if (PendingReports.IsReportPending(state.Node(node)))
            return resolved with { Rejection = PendingReports.WaitMessage(state.Node(node)!) };
        // Not null while another node may still report a newer copy. Unlike a task, "docker run" has no failover.
        var waitReason = new PendingReports(state, now: default).ReasonToWait(name, failsOver: false);
        if (Array.Find(copies, copy => copy.IsActive && copy.NodeId == node) is { } own)
            return resolved with { EngineName = own.EngineName, Rejection = waitReason ?? RejectionFor(state, own) };
        return resolved with { Rejection = RejectionWithoutCopy(state, node, name, copies, waitReason) };
    }

    /// <returns>why a node without an active copy must not mount the volume; empty if it may</returns>
    private static string RejectionWithoutCopy(
        StateSnapshot state, NodeId node, string name, Volume[] copies, string? waitReason)
    {
        var hasInactiveCopy = copies.Any(copy => copy.NodeId == node && copy.EngineName == name); // Docker would use it
        var dockerVolume = state.Node(node)?.Description.Volumes?.Find(name);
        var isUnmanaged = dockerVolume is { Id.Length: 0, Identity: null }; // no swarmnet ID label, no metadata file
        if (isUnmanaged && !hasInactiveCopy)
            return ""; // the user created this volume directly in Docker, so it is not one of the copies
        if (copies.Length == 0)
            return waitReason ?? ""; // Docker would create it empty, but a node yet to report may have the data
        return Of(state, name) switch
        {
            [{ IsPerNode: true }, ..] when !hasInactiveCopy => "", // each node may have its own copy
            [var first, ..] => $"the current copy of volume {name} is on node {first.Hostname}",
            _ => $"volume {name} has no current copy: start its service, or return to a stale copy with "
                + $"swarmnet volume reset --node {copies[0].Hostname} {EngineNames.Arguments(name)}",
        };
    }

    /// <returns>why the node must not mount its active copy now; empty if it may</returns>
    private static string RejectionFor(StateSnapshot state, Volume copy)
    {
        if (copy.Lock is { StopsTasks: true } or { IsLoading: true }) // locked by an operation, such as a move
            return $"{VolumeLocks.ReasonOf(copy)}: try again when that has finished";
        var inventory = state.Node(copy.NodeId)?.Description.Volumes;
        var reference = VolumeReference.To(copy);
        if (reference.IsSuperseded(inventory?.Find(copy.EngineName))) // the node knows that the copy was replaced
            return $"volume {copy.Name} has a newer copy: {reference.SupersededAdvice(copy.Hostname)}";
        // The engine would silently recreate a deleted volume without its data.
        return WasDeletedInDocker(state, copy)
            ? $"volume {copy.Name} is missing: {VolumeAdvice.Lost(EngineNames.Arguments(copy.Name))}"
            : "";
    }

    /// <summary>Omits the copies that were deleted through Docker and that no service needs.</summary>
    private static IEnumerable<Volume> CopiesOf(StateSnapshot state, string name) => state.CopiesOf(name)
        .Where(copy => !WasDeletedInDocker(state, copy) || new InUse(state).Volumes.ServicesOf(copy).Any());

    /// <summary>Whether swarmnet has created and labeled the Docker volume, but the node no longer has it.</summary>
    private static bool WasDeletedInDocker(StateSnapshot state, Volume copy) =>
        copy.IsLabelled && new VolumeUsers(state).IsAbsent(copy);
}
