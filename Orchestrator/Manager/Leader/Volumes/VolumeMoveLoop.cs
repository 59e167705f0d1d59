using Microsoft.Extensions.Logging;
using Orchestrator.Control.Images;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Leader.Volumes;

/// <summary>
/// The leader's control loop that moves local volumes between nodes: it advances each move, then starts those that
/// drains need. It acts sequentially, so that two moves cannot both use up a service's disruption budget.
/// </summary>
internal sealed class VolumeMoveLoop(
    StateStore store, IProposer proposer, INodeStreams streams, TimeProvider clock, IdSource ids)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Polls quickly while tasks are stopped, because any delay adds downtime.</summary>
    private static readonly TimeSpan DowntimeInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Polls for finished moves whose records have expired, because no state change signals that.</summary>
    private static readonly TimeSpan ExpiryInterval = TimeSpan.FromMinutes(1);

    private static readonly TableSet WatchedTables = new(Table.VolumeMoves, Table.Nodes, Table.Volumes, Table.Services);

    private static readonly TableSet WatchedWithTasks =
        new(Table.VolumeMoves, Table.Nodes, Table.Volumes, Table.Services, Table.Tasks);

    private readonly Dictionary<string, TransferRelay> _transfers = new(StringComparer.Ordinal);
    private readonly Signal _transferProgressed = new(clock);
    private Task _nextTransferProgress = Task.CompletedTask;

    public required ILogger Logger { private get; init; }

    private WatchLoop Loop => field ??= new("moves", store, clock, Logger) { Debounce = PollInterval };

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await Loop.RunAsync(ReconcileAsync, ct);
        }
        finally
        {
            foreach (var transfer in _transfers.Values)
                await transfer.DisposeAsync();
        }
    }

    private async Task<Requeue> ReconcileAsync(CancellationToken ct)
    {
        if (_nextTransferProgress.IsCompleted)
            _nextTransferProgress = _transferProgressed.WaitAsync(ct);
        var hasActed = await AdvanceMovesAsync(ct);
        var moves = MoveRecords.AllIn(store.Current).ToList();
        if (hasActed || moves.Exists(move => move.Phase is VolumeMovePhase.Stopping or VolumeMovePhase.Starting))
            return new Requeue(DowntimeInterval, OnCompletion: [_nextTransferProgress]);
        if (moves.Exists(move => !move.IsFinished) || HasWaitingDrain(store.Current))
            return new Requeue(PollInterval, OnCompletion: [_nextTransferProgress]);
        // A kept image volume leaves a paused node as soon as its replica needs a new task.
        var watched = HasPausedNodeWithKeptVolume(store.Current) ? WatchedWithTasks : WatchedTables;
        return new Requeue(moves.Count > 0 ? ExpiryInterval : null, watched.IsAffectedBy);
    }

    private static bool HasPausedNodeWithKeptVolume(StateSnapshot state) => state.Nodes.Values.Any(node =>
        node.Spec.Availability == Availability.Pause && state.VolumesOn(node.Id).Any(copy => copy.Owner is not null));

    /// <summary>A drain's wait for a target node can time out without a state change, so it needs polling.</summary>
    private static bool HasWaitingDrain(StateSnapshot state) =>
        state.VolumesByNode.Keys.Any(id => state.Node(new(id)) is { } node && DrainMoves.Remaining(state, node).Any());

    private static IEnumerable<PrefetchedImage> ImagesToPrefetch(StateSnapshot state, Service service) =>
        from containerSpec in service.Spec.ContainerViews()
        let image = containerSpec.Template.Container.Image
        where !PushedReference.IsPushed(image) // it is in no registry, and is copied only once a task waits for it
        select new PrefetchedImage
        {
            Image = image,
            RegistryAuth = PullCredentials.For(state, service, image),
            MayPull = ServiceOptions.Pull.Of(containerSpec) != PullPolicy.Never,
            Service = service.Id,
            Namespace = service.Namespace,
        };

    private async Task<bool> AdvanceMovesAsync(CancellationToken ct)
    {
        var hasActed = false;
        foreach (var id in MoveRecords.AllIn(store.Current).Select(move => move.Id))
            hasActed |= await AdvanceMoveAsync(id, ct);
        foreach (var id in store.Current.VolumesByNode.Keys)
            hasActed |= await StartDrainMovesAsync(new(id), ct);
        return hasActed;
    }

    private async Task<bool> StartDrainMovesAsync(NodeId id, CancellationToken ct)
    {
        var state = store.Current;
        if (state.Node(id) is not { } node || DrainMoves.RequestOf(state, node) is null
            || DrainMoves.Next(state, node, ids.Next(), clock.GetUtcNow()) is not { IsEmpty: false } changes)
            return false;
        await Loop.TryProposeAsync(proposer, changes, ct);
        return true;
    }

    private async Task<bool> AdvanceMoveAsync(string id, CancellationToken ct)
    {
        var (state, transfer) = (store.Current, _transfers.GetValueOrDefault(id));
        if (state.All(StoredKinds.VolumeMoves).GetValueOrDefault(id) is not { } move)
            return false;
        var (changes, command) = new MoveStep(state, move, transfer?.Status, clock.GetUtcNow()).Decide();
        // Close takes effect even if the changes are not committed. Other commands are sent only after the commit.
        if (command == TransferCommand.Close && _transfers.Remove(id))
            await transfer!.DisposeAsync();
        if (!changes.IsEmpty && !await Loop.TryProposeAsync(proposer, changes, ct))
            return true; // not committed: the command is not sent, and the next iteration decides again
        if (command == TransferCommand.Open)
            _transfers.Add(id, OpenTransfer(state, move));
        else if (command is not (TransferCommand.None or TransferCommand.Close))
            transfer!.Send(command);
        return !changes.IsEmpty || command != TransferCommand.None;
    }

    private TransferRelay OpenTransfer(StateSnapshot state, VolumeMove move)
    {
        var sources = MoveRecords.CopiesOn(state, move, move.Source);
        var sendRequest = new VolumeTransferStreamRequest
        {
            Move = move.Id, Volumes = MoveRecords.ReferencesOn(state, move, move.Source),
        };
        var services = new MoveGroup(state, sources, clock.GetUtcNow()).Services;
        var receiveRequest = sendRequest with
        {
            IsReceiver = true,
            Volumes = MoveRecords.ReferencesOn(state, move, move.Target),
            Images = [.. services.SelectMany(service => ImagesToPrefetch(state, service)).Distinct()],
        };
        var target = new TransferEnd(move.Target!.Value, move.TargetName, receiveRequest)
        {
            FindObstacleAsync = FindObstacleAsync,
        };
        var source = new TransferEnd(move.Source, move.SourceName, sendRequest);
        return new TransferRelay(streams, source, target, clock, _transferProgressed.Set);

        async Task<string?> FindObstacleAsync(CancellationToken ct) =>
            (await new MovedBindMounts(streams, clock).FindProblemsAsync(state, move, ct))
            .Find(problem => problem.PreventsMove)?.Text;
    }
}
