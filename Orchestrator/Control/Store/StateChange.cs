namespace Orchestrator.Control.Store;

/// <param name="Keys">the keys changed since the reader's last snapshot; null if the reader must resync</param>
public sealed record StateChange(StateSnapshot Snapshot, ImmutableArray<ChangedKey>? Keys);

/// <summary>One object that was put or deleted.</summary>
public readonly record struct ChangedKey(Table Table, string Key);
