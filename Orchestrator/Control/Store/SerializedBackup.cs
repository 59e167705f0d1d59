using MessagePack;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Store;

/// <summary>The content of a backup: a snapshot of the whole state, including the cluster's secrets.</summary>
[MessagePackObject]
public sealed record SerializedBackup
{
    public const int CurrentFormat = 1;

    [Key(0)] public int Format { get; init; } = CurrentFormat;

    /// <summary>The state's log index. No object has a higher version.</summary>
    [Key(1)] public ulong Index { get; init; }

    [Key(2)] public DateTimeOffset TakenAt { get; init; }

    [Key(3)] public SerializedState State { get; init; } = new();

    public static SerializedBackup Of(StateSnapshot state, DateTimeOffset now) =>
        new() { Index = state.Index, TakenAt = now, State = SerializedState.Of(state) };

    /// <exception cref="InvalidDataException">the backup is unsupported or inconsistent</exception>
    public StateSnapshot Restore()
    {
        if (Format != CurrentFormat)
            throw new InvalidDataException($"the backup has format {Format}; this version supports only format "
                + $"{CurrentFormat}: restore the backup with the version that created it, or a newer one");
        var store = new StateStore();
        store.ReadSnapshot(Index, RecordSerializer.Serialize(State))();
        return store.Current;
    }
}
