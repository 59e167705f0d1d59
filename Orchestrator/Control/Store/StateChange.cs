namespace Orchestrator.Control.Store;

/// <param name="Keys">the keys changed since the reader's last snapshot; null if the reader must resync</param>
public sealed record StateChange(StateSnapshot Snapshot, ImmutableArray<ChangedKey>? Keys);

public readonly record struct ChangedKey(Table Table, string Key);
