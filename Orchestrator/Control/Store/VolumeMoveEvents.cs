namespace Orchestrator.Control.Store;

/// <summary>Emits the events of volume moves. All versions must derive the same events from a Raft log entry.</summary>
internal static class VolumeMoveEvents
{
    public static EventRule Rule { get; } = new(["start", "retry", "switch", "complete", "fail", "cancel"], Emit);

    private static void Emit(EventBatch batch, Change change)
    {
        var old = batch.Before.All(StoredKinds.VolumeMoves).GetValueOrDefault(change.Key);
        if (change.Value is not VolumeMove move || move.Phase == old?.Phase)
            return;
        var action = move.Phase switch
        {
            VolumeMovePhase.Preparing => old is null ? "start" : "retry",
            VolumeMovePhase.Starting => "switch", // the cutover to the target node
            VolumeMovePhase.Completed => "complete",
            VolumeMovePhase.Failed => "fail",
            VolumeMovePhase.Cancelled => "cancel",
            _ => null,
        };
        if (action is null)
            return;
        var attributes = StringMap.Empty.Add("from", move.SourceName).Add("to", move.TargetName)
            .WithNamespace(move.Namespace);
        if (move.Message.Length > 0)
            attributes = attributes.Add("message", move.Message);
        foreach (var name in move.Volumes.Select(EngineNames.DisplayName))
            batch.Add(Table.VolumeMoves, action, name, attributes.Add("name", name));
    }
}
