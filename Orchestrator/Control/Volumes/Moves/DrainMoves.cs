using Orchestrator.Control.Safety;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes.Moves;

/// <summary>Starts the volume moves of a node drain, one at a time for each node. Pure.</summary>
public static class DrainMoves
{
    private const int MaxTargets = 5; // target nodes to try for one volume in one drain

    private static readonly TimeSpan SourceWaitLimit = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan TargetWaitLimit = TimeSpan.FromMinutes(2);

    /// <summary>Identifies the reason to move volumes off the node; null if there is none. Kept image volumes move
    /// without a user's request. A failed move is retried when the value changes, here with the services and with the
    /// set of available nodes.</summary>
    public static string? RequestOf(StateSnapshot state, Node node)
    {
        if (Draining.MoveRequestOf(node) is { } requested)
            return requested;
        if (!state.VolumesOn(node.Id).Any(copy => KeptVolumes.MustMove(state, copy)))
            return null;
        // Stale copies count too, so that a finished move does not change the value.
        var revisions = state.VolumesOn(node.Id).Where(copy => copy.Owner is not null)
            .Select(copy => KeptVolumes.ServiceOf(state, copy)).Select(service => $"{service?.Id}/{service?.Revision}");
        var targets = state.Nodes.Values.Where(other => other.IsSchedulable).Select(other => other.Key);
        return $"kept-{StableHash.Of(string.Join(' ', revisions.Concat(targets))):x16}";
    }

    /// <summary>The volumes left to move. A failed move is retried only if its target node was at fault.</summary>
    public static IEnumerable<Volume> Remaining(StateSnapshot state, Node node)
    {
        if (RequestOf(state, node) is null)
            return [];
        var movesAll = Draining.MoveRequestOf(node) is not null;
        var failed = FailuresOf(state, node).Where(move => !move.IsTargetFault).SelectMany(move => move.Volumes)
            .ToHashSet();
        return state.VolumesOn(node.Id).Where(copy => copy.IsActive && (copy.IsBound || !copy.Slots.IsEmpty)
            && !failed.Contains(copy.Name) && (movesAll || KeptVolumes.MustMove(state, copy))
            && !IsDisposable(state, copy) && !IsMissingAndUnused(state, copy)
            && NestedPaths.MustMove(state, copy) && !NestedPaths.IsPart(state, copy));
    }

    /// <summary>For example, the volume of a removed service after <c>docker volume prune</c> on its host.</summary>
    internal static bool IsMissingAndUnused(StateSnapshot state, Volume copy) =>
        new VolumeUsers(state).IsMissing(copy) && new InUse(state).Volumes.RejectionFor(copy) is null;

    /// <summary>A failed or cancelled move of the current drain. Its record prevents endless retries.</summary>
    public static bool IsFailureOfDrain(StateSnapshot state, VolumeMove move) =>
        move.Phase is VolumeMovePhase.Failed or VolumeMovePhase.Cancelled && IsOfCurrentDrain(state, move);

    public static bool IsOfCurrentDrain(StateSnapshot state, VolumeMove move) =>
        state.Node(move.Source) is { } node && RequestOf(state, node) == move.Drain;

    /// <returns>the changes that start the next move or record it as failed; empty if there is nothing to do</returns>
    public static ImmutableArray<Change> Next(StateSnapshot state, Node node, string id, DateTimeOffset now)
    {
        if (MayRecover(node, SourceWaitLimit, now)
            || MoveRecords.AllIn(state).Any(move => !move.IsFinished && move.Source == node.Id))
            return [];
        var group = Remaining(state, node).Where(copy => copy.Lock is null)
            .Select(copy => new MoveGroup(state, [copy], now))
            .FirstOrDefault(next => next.All.All(copy => copy.Lock is null) && !AwaitsStandbys(state, next));
        return group is null ? [] : Start(state, node, group, id, now);
    }

    /// <summary>For a preview: whether <see cref="Next"/> would try to move the task's volumes off its node.</summary>
    /// <param name="obstacle">why that would fail; null if a node can take them</param>
    public static bool WouldMove(StateSnapshot state, ServiceTask task, DateTimeOffset now, out string? obstacle)
    {
        obstacle = null;
        var names = VolumeMounts.WithPaths(state, task).Select(mount => mount.Name).ToList();
        if (names.Count == 0 || state.Node(task.NodeId) is not { } node
            || Remaining(state, node).FirstOrDefault(copy => names.Contains(copy.Name)) is not { } first)
            return false;
        var group = new MoveGroup(state, [first], now);
        obstacle = group.SourceProblem()
            ?? (FindTarget(state, group, [], out var rejection) is null ? rejection ?? "no node is active" : null);
        return true;
    }

    /// <summary>Starts the move to the best untried node. Otherwise waits for a node to recover, or fails.</summary>
    private static ImmutableArray<Change> Start(
        StateSnapshot state, Node node, MoveGroup group, string id, DateTimeOffset now)
    {
        var move = MoveRecords.NewMove(group, id, now) with { Drain = RequestOf(state, node)! };
        var tried = FailuresOf(state, node).Where(failure => failure.Volumes.Intersect(move.Volumes).Any())
            .Select(failure => failure.Target).ToHashSet();
        if (group.SourceProblem() is { } problem)
            return Failure(move, problem);
        if (tried.Count >= MaxTargets)
            return Failure(move, $"gave up after {MaxTargets} nodes");
        if (FindTarget(state, group, tried, out var firstRejection) is { } target)
            return MoveRecords.Begin(state, group, target, move);
        var targetMayRecover = state.Nodes.Values.Any(other => other.Spec.Availability == Availability.Active
            && !tried.Contains(other.Id) && MayRecover(other, TargetWaitLimit, now));
        if (targetMayRecover)
            return [];
        return Failure(move, firstRejection ?? (tried.Count > 0 ? "no other node is available" : "no node is active"));
    }

    private static Node? FindTarget(StateSnapshot state, MoveGroup group, HashSet<NodeId?> tried, out string? rejection)
    {
        rejection = null;
        foreach (var target in TargetsOf(state, group).Where(other => !tried.Contains(other.Id)))
            if (group.TargetProblem(target) is { } problem)
                rejection ??= $"no node can take it; for example, {problem}";
            else
                return target;
        return null;
    }

    /// <summary>A database's primary moves after its other replicas (standbys), so it fails over only once.</summary>
    private static bool AwaitsStandbys(StateSnapshot state, MoveGroup group)
    {
        var users = UsersOf(group.Copies).ToArray();
        return new PrimaryLast(state, isPending: HasYetToMove).ReasonToWait(users) is not null;

        bool HasYetToMove(ServiceTask standby) =>
            !users.Contains(standby) && state.Node(standby.NodeId) is { IsDown: false } node
            && UsersOf(Remaining(state, node)).Contains(standby);

        IEnumerable<ServiceTask> UsersOf(IEnumerable<Volume> copies) =>
            copies.SelectMany(copy => VolumeLocks.UsersOf(state, copy));
    }

    internal static IEnumerable<VolumeMove> FailuresOf(StateSnapshot state, Node node) =>
        MoveRecords.AllIn(state).Where(move => move.Source == node.Id && IsFailureOfDrain(state, move));

    private static ImmutableArray<Change> Failure(VolumeMove move, string reason) =>
        [Change.Create(move with { Phase = VolumeMovePhase.Failed, Message = reason })];

    /// <summary>Whether the node became unready only recently. A previous leader with a fast clock may have stored a
    /// time in the future, so the absolute difference is compared with the limit.</summary>
    private static bool MayRecover(Node node, TimeSpan limit, DateTimeOffset now) =>
        !node.IsReady && (now - node.Status.Since).Duration() < limit;

    /// <summary>Ranks the nodes: no disk pressure, no replica of the same database, fewest volumes and tasks.</summary>
    private static IEnumerable<Node> TargetsOf(StateSnapshot state, MoveGroup group)
    {
        var servicesUsingVolumes = group.Copies.SelectMany(new InUse(state).Volumes.ServicesOf);
        var peerNodes = servicesUsingVolumes.SelectMany(service => ServiceGroups.OthersOf(state, service))
            .SelectMany(peer => state.ActiveTasksOf(peer.Id))
            .Select(task => task.NodeId ?? task.PinnedNode).ToHashSet();
        return state.Nodes.Values.Where(node => node.IsSchedulable && MemoryPressure.Of(node) is null)
            .OrderBy(node => node.Description.EngineLabels.ContainsKey(LabelNames.DiskPressure))
            .ThenBy(node => peerNodes.Contains(node.Id))
            .ThenBy(node => state.VolumesOn(node.Id).Count(copy => !copy.Slots.IsEmpty || copy.IsIncomplete))
            .ThenBy(node => state.AllocatedOn(node.Id).Tasks);
    }

    /// <summary>The data need not move, because every service that uses it may always fail over without it.</summary>
    private static bool IsDisposable(StateSnapshot state, Volume copy) => !copy.Slots.IsEmpty && copy.Slots.All(slot =>
        state.ServiceOfSlot(copy, slot) is { } service
        && VolumeFailover.Of(state, service.Id) == FailoverPolicy.Always);
}
