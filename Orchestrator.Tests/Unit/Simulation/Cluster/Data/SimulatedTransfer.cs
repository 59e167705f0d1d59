using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>One attempt of a move. A pass delivers the data that the source had when the pass began.</summary>
internal sealed class SimulatedTransfer(DataScenario scenario, Office office, VolumeMove move)
{
    private readonly NodeConnection _source = new(scenario, office, move.Source);
    private readonly NodeConnection _target = new(scenario, office, move.Target!.Value);

    private readonly VolumeReference[] _sent =
        [.. MoveRecords.ReferencesOn(office.State, move, move.Source)];

    private readonly VolumeReference[] _received =
        [.. MoveRecords.ReferencesOn(office.State, move, move.Target)];

    public TransferStatus Status { get; private set; } = new() { ActiveAt = office.Now };

    public void Close() => _target.Close();

    public void Send(TransferCommand command)
    {
        if (command != TransferCommand.Open)
            Status = Status.Starting(command, office.Now);
        if (!CheckEnds())
            return;
        var contents = Array.ConvertAll(_sent, volume => _source.Storage.Find(volume)!.Content);
        var isSlow = !scenario.Cluster.IsHealed && scenario.OneIn(15);
        scenario.Cluster.After(scenario.Seconds(0, isSlow ? 45 : 3), () =>
        {
            if (!CheckEnds())
                return;
            Status = Status with { IsBusy = false, ActiveAt = office.Now };
            if (command != TransferCommand.Open)
                Receive(contents);
        });
    }

    private void Receive(Content[] contents)
    {
        foreach (var (reference, content) in _received.Zip(contents))
            if (_target.Storage.Create(reference) is not { } volume)
                Fail(_target, "another volume has the name", isFatal: true);
            else if (Status.Passes > 0)
                volume.Content = content;
        foreach (var reference in _received.Where(one => Status is { IsFinal: true, Error: null } && one.Place is { Suffix: not "" }))
            if (_target.Storage.Switch(reference) is [_, ..] error)
                Fail(_target, error, isFatal: true);
    }

    private bool CheckEnds()
    {
        if (!_source.IsOpen || !_target.IsOpen)
            Fail(_source.IsOpen ? _target : _source, "the connection was lost", isFatal: false);
        else if (_sent.Any(volume => _source.Storage.Find(volume) is null))
            Fail(_source, "the volume is missing", isFatal: true);
        else if (Status.IsFinal && _sent.Any(volume => _source.Storage.IsMounted(_source.Storage.Find(volume)!)))
            Fail(_source, "a container is using the volume", isFatal: true);
        return Status.Error is null;
    }

    private void Fail(NodeConnection node, string error, bool isFatal) =>
        Status = Status with { Error = error, FailedNode = node.Host.Id, IsFatal = isFatal };
}
