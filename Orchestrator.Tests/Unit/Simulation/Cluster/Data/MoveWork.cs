using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The leader's move loop, as events. Like that loop, it makes one decision at a time.</summary>
internal sealed class MoveWork(DataScenario scenario, Office office)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, SimulatedTransfer> _transfers = new(StringComparer.Ordinal);
    private readonly Queue<Action> _round = [];

    public void Schedule() => office.After(Interval, () =>
    {
        foreach (var id in office.State.All(StoredKinds.VolumeMoves).Keys)
            _round.Enqueue(() => Step(office.State.All(StoredKinds.VolumeMoves)[id]));
        foreach (var node in office.State.Nodes.Values.Where(node => DrainMoves.RequestOf(office.State, node) is not null))
            _round.Enqueue(() => Drain(node.Id));
        Continue();
    });

    private void Continue()
    {
        if (_round.TryDequeue(out var next))
            next();
        else
            Schedule();
    }

    private void Drain(NodeId id) => office.Write(
        office.State.Node(id) is { } node ? DrainMoves.Next(office.State, node, scenario.Cluster.Ids.Next(), office.Now) : [],
        _ => Continue());

    private void Step(VolumeMove move)
    {
        var transfer = _transfers.GetValueOrDefault(move.Id);
        var (changes, command) = new MoveStep(office.State, move, transfer?.Status, office.Now).Decide();
        if (command == TransferCommand.Close && _transfers.Remove(move.Id))
            transfer!.Close();
        office.Write(changes, isAccepted =>
        {
            if (isAccepted && command == TransferCommand.Open)
                _transfers.Add(move.Id, transfer = new SimulatedTransfer(scenario, office, move));
            if (isAccepted && command is not (TransferCommand.None or TransferCommand.Close))
                transfer!.Send(command);
            Continue();
        });
    }
}
