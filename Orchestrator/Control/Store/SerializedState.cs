using MessagePack;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>The state as written to a snapshot: all objects, parents before children, tables in key order.</summary>
[MessagePackObject]
public sealed record SerializedState
{
    public const int CurrentFormat = Transaction.CurrentFormat;

    /// <summary>The state's <see cref="StateSnapshot.Format"/>. A reader must support this format.</summary>
    [Key(0)] public int Format { get; init; } = CurrentFormat;

    [Key(1)] public ImmutableArray<IStoreObject> Objects { get; init; } = [];

    /// <summary>Null for a state of version 0.1, which stored no events.</summary>
    [Key(2)] public SerializedEvents? Events { get; init; }

    public static SerializedState Of(StateSnapshot state) => new()
    {
        Format = state.Format,
        Events = state.Format >= Formats.Events ? state.Events.ToSerialized() : null,
        Objects = [.. StoredKinds.All.SelectMany(kind => kind.Objects(state))],
    };
}
