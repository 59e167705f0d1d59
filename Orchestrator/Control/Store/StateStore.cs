using System.Buffers;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Store;

/// <summary>The replicated state machine. Only the Raft apply loop writes; all other code reads or watches.</summary>
public sealed class StateStore : IStateMachine
{
    private readonly ChangeHistory _history = new();
    private readonly Lock _lock = new();
    private volatile StateSnapshot _current = StateSnapshot.Empty;
    private TaskCompletionSource _changed = NewSignal();
    private bool _isInBatch;

    public StateSnapshot Current => _current;

    public Applied Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        var transaction = RecordSerializer.Deserialize<Transaction>(command);
        if (transaction.Format is < Formats.First or > Transaction.CurrentFormat)
            throw new InvalidDataException($"log entry {index} has format {transaction.Format}; this version supports "
                + $"formats up to {Transaction.CurrentFormat}: start the version that wrote it, or a newer one");
        return Apply(index, transaction);
    }

    public void InBatch(Action apply)
    {
        var before = _current;
        _isInBatch = true;
        try
        {
            apply();
        }
        finally
        {
            _isInBatch = false;
            if (!ReferenceEquals(before, _current))
                WakeWatchers();
        }
    }

    /// <summary>A dry run: the state that would result from the transaction.</summary>
    /// <returns>all namespaces, even for a namespace's view; null if the transaction would be rejected</returns>
    public static StateSnapshot? After(StateSnapshot state, Transaction transaction, out Rejection? rejection) =>
        After(state.AllNamespaces, state.Index + 1, transaction, out rejection);

    /// <summary>Only for a dry-run store, which has no log and no watchers.</summary>
    public void Reset(StateSnapshot state) => _current = state;

    internal Applied Apply(ulong index, Transaction transaction)
    {
        if (!transaction.Parts.IsEmpty)
            return ApplyParts(index, transaction.Parts);
        var begin = Stopwatch.GetTimestamp();
        if (After(_current, index, transaction, out var rejection) is { } next)
        {
            next.Events = StoreEvents.After(_current, transaction, next);
            Publish(next, () => _history.Add(index, transaction.Changes));
        }
        StoreInstruments.Applying.Record(Stopwatch.GetElapsedTime(begin).TotalSeconds);
        return new Applied(index, rejection);
    }

    public Action<IBufferWriter<byte>> CaptureSnapshot()
    {
        var captured = _current;
        return output => RecordSerializer.Serialize(output, SerializedState.Of(captured));
    }

    public Action ReadSnapshot(ulong index, ReadOnlyMemory<byte> snapshot)
    {
        var serialized = RecordSerializer.Deserialize<SerializedState>(snapshot);
        if (serialized.Format is < Formats.First or > SerializedState.CurrentFormat)
            throw new InvalidDataException($"snapshot {index} has format {serialized.Format}; this version "
                + $"supports formats up to {SerializedState.CurrentFormat}: start the version that wrote it, or a "
                + "newer one");
        var builder = new StateBuilder(StateSnapshot.Empty, serialized.Objects.Length)
        {
            Format = Math.Max(serialized.Format, Formats.Lowest),
        };
        if (builder.Load(serialized.Objects) is { } rejection)
            throw new InvalidDataException($"snapshot {index} is not consistent: {rejection.Kind} {rejection.Subject}");
        var state = builder.Build(index);
        state.Events = serialized.Events is { } events
            ? EventLog.Of(events)
            : EventLog.After(index,
                serialized.Objects.Max(static item => (DateTimeOffset?)item.Meta.UpdatedAt) ?? default);
        return () => Publish(state, () => _history.Reset(index));
    }

    /// <summary>
    /// Yields the newest state whenever it is newer than <paramref name="after"/>, with the keys changed since the last
    /// yield. A slow reader skips states but misses no key. If its starting index is too old, the keys are null and it
    /// must resync.
    /// </summary>
    public async IAsyncEnumerable<StateChange> WatchAsync(ulong after, [EnumeratorCancellation] CancellationToken ct)
    {
        StateSnapshot? last = null;
        while (true)
        {
            Task signal;
            StateChange? change;
            lock (_lock)
            {
                signal = _changed.Task;
                change = ChangeSince(after);
                if (_history.ResetIndex > after)
                    last = null;
            }
            if (change is null)
            {
                await signal.WaitAsync(ct);
                continue;
            }
            // Diff instead: a full resync could take so long that a busy reader would never catch up.
            if (change.Keys is null && last is not null)
                change = change with { Keys = StateDifference.Between(last, change.Snapshot) };
            last = change.Snapshot;
            after = last.Index;
            yield return change;
        }
    }

    /// <summary>One step of <see cref="WatchAsync"/>; null while there is nothing new.</summary>
    public StateChange? ChangeSince(ulong after)
    {
        lock (_lock)
            return _current.Index > after ? new StateChange(_current, _history.Since(after)) : null;
    }

    /// <summary>Deletes the parts also if their transaction is rejected, because it is never submitted again.</summary>
    private Applied ApplyParts(ulong index, ImmutableArray<string> digests)
    {
        var stored = digests.Distinct().Select(_current.All(StoredKinds.TransactionParts).GetValueOrDefault);
        ImmutableArray<Change> deletions = [.. stored.OfType<TransactionPart>().Select(Change.Delete)];
        var applied = LargeTransactions.Assemble(_current, digests) is { } whole
            ? Apply(index, whole with { Changes = whole.Changes.AddRange(deletions) })
            : new Applied(index, new(RefusalKind.Missing, $"{Table.TransactionParts}"));
        if (!applied.Accepted)
            Apply(index, new Transaction { Format = _current.Format, Changes = deletions });
        return applied;
    }

    private static StateSnapshot? After(
        StateSnapshot state, ulong index, Transaction transaction, out Rejection? rejection)
    {
        var builder = new StateBuilder(state, transaction.Changes.Length);
        builder.Format = Math.Max(builder.Format, transaction.Format);
        foreach (var change in transaction.Changes)
        {
            var stored = builder.Find(change.Table, change.Key);
            rejection = Check(change, stored, index) ?? CheckRotation(state, transaction, change, stored)
                ?? ApplyChange(builder, change, stored, index);
            if (rejection is not null)
                return null;
        }
        rejection = null;
        return builder.Build(index);
    }

    private static Rejection? Check(Change change, IStoreObject? stored, ulong index)
    {
        if (stored is null)
            return change is { Kind: ChangeKind.Put, BaseVersion: 0 } ? null : Reject(RefusalKind.Missing, change);
        if (change.BaseVersion == 0)
            return Reject(RefusalKind.Exists, change);
        var expected = change.BaseVersion == Change.SameTransaction ? index : change.BaseVersion;
        return stored.Meta.Version == expected ? null : Reject(RefusalKind.Stale, change);
    }

    /// <summary>A rotation must have seen all services that use the file. No version shows that it has missed a new
    /// one, because a service does not write the files that it refers to.</summary>
    private static Rejection? CheckRotation(
        StateSnapshot state, Transaction transaction, Change change, IStoreObject? stored)
    {
        if (change.Value is not SecretOrConfig { IsReplaced: true } || stored is not SecretOrConfig file
            || file.IsReplaced || state.Format < Formats.DataDefaults)
            return null;
        var users = state.IndexEntries.StartingWith(IndexKey.OnFile(file.Id)).Select(entry => entry.Value);
        var seen = transaction.Changes.Where(other => other.Table == Table.Services).Select(other => other.Key);
        return users.Except(seen).Any() ? Reject(RefusalKind.Stale, change) : null;
    }

    private static Rejection Reject(RefusalKind kind, Change change) => new(kind, $"{change.Table}/{change.Key}");

    private static Rejection? ApplyChange(
        StateBuilder builder, Change change, IStoreObject? stored, ulong index) => change.Kind switch
    {
        ChangeKind.Put when change.Value is { } value => builder.CheckRoutes(stored, value)
            ?? builder.Put(change.Table, stored, value, value.Meta with { Version = index }),
        ChangeKind.Delete => builder.Delete(change.Table, stored!),
        ChangeKind.Precondition => null,
        _ => throw new InvalidDataException($"log entry {index} contains an unknown kind of change: {change.Kind}"),
    };

    private void Publish(StateSnapshot next, Action record)
    {
        lock (_lock)
        {
            record();
            _current = next;
        }
        if (!_isInBatch)
            WakeWatchers();
    }

    private void WakeWatchers()
    {
        TaskCompletionSource signal;
        lock (_lock)
        {
            signal = _changed;
            _changed = NewSignal();
        }
        signal.SetResult();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
