using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A <see cref="VolumeCluster"/> with the leader's part of moves, and transfers that a test completes.</summary>
internal sealed class MovingCluster
{
    public VolumeCluster Cluster { get; } = new();

    public StateSnapshot State => Cluster.State;

    public Dictionary<string, TransferStatus> Transfers { get; } = [];

    public VolumeMove Move => MoveRecords.AllIn(State).MaxBy(move => (!move.IsFinished, move.Meta.Version))!;

    public void Start(string volume, string target, string? source = null) => Cluster.Plane.Apply(
    [
        .. MoveRequests.Start(
            State, volume, source is null ? null : State.Nodes[source], State.Nodes[target], Cluster.Plane.Ids.Next(), Cluster.Plane.Now),
    ]);

    public void Drain(string name, string request = "true") => Cluster.Plane.ChangeNode(name, node => node with
    {
        Spec = node.Spec with { Availability = Availability.Drain, Labels = StringMap.Empty.Add("swarmnet.move-volumes", request) },
    });

    /// <summary>One round of the leader's loop.</summary>
    /// <param name="isApplied">a proposal that is not confirmed may be applied or not</param>
    public void Decide(bool isConfirmed = true, bool isApplied = true)
    {
        var plane = Cluster.Plane;
        foreach (var id in MoveRecords.AllIn(State).Select(move => move.Id))
        {
            var move = State.All(StoredKinds.VolumeMoves)[id];
            var (changes, command) = new MoveStep(State, move, Transfers.GetValueOrDefault(id), plane.Now).Decide();
            if (command == TransferCommand.Close)
                Transfers.Remove(id);
            if (!changes.IsEmpty && (isConfirmed || isApplied))
                plane.Apply([.. changes]);
            if ((changes.IsEmpty || isConfirmed) && command is not (TransferCommand.None or TransferCommand.Close))
                Transfers[id] = command == TransferCommand.Open ? new() { ActiveAt = plane.Now } : Transfers[id].Starting(command, plane.Now);
        }
        foreach (var node in State.Nodes.Values)
            if (DrainMoves.Next(State, node, plane.Ids.Next(), plane.Now) is { IsEmpty: false } changes)
                plane.Apply([.. changes]);
    }

    public void CompleteSteps()
    {
        foreach (var (id, transfer) in Transfers.ToArray())
        {
            var move = State.All(StoredKinds.VolumeMoves)[id];
            foreach (var copy in transfer.IsStarted ? MoveRecords.CopiesOn(State, move, move.Target) : [])
                Cluster.AddToEngine(copy.NodeId.Value, copy.EngineName, copy.Id);
            Transfers[id] = transfer with { IsBusy = false };
        }
    }

    /// <summary>Advances until the phase is reached, or until nothing is left to do.</summary>
    public void Run(VolumeMovePhase? until = null)
    {
        for (var round = 0; round < 60; round++)
        {
            Decide();
            if (until is not null && MoveRecords.AllIn(State).Any(move => move.Phase == until))
                return;
            CompleteSteps();
            Cluster.Run(rounds: 2);
        }
        Assert.That(until, Is.Null, "the phase was not reached");
    }
}
