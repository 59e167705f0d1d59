using System.Buffers;
using System.Buffers.Binary;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Serialization;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Raft;

/// <summary>The replicated state: the state machine, and the client sessions that deduplicate commands.</summary>
/// <remarks>
/// A snapshot is <see cref="CommandEnvelope.Mark"/>, a version, the length of the sessions (4 bytes, little-endian),
/// the sessions and the state machine's snapshot. Snapshots and commands without the mark have no sessions.
/// </remarks>
internal sealed class ReplicatedState(IStateMachine machine)
{
    private const byte SnapshotVersion = 1;
    private const int HeaderSize = 6;

    private readonly ClientSessions _sessions = new();

    /// <summary>Returns the result; null if the entry has no command, or one without a client session.</summary>
    /// <exception cref="LogException">the command is unreadable; skipping it would make replicas diverge</exception>
    public AppliedCommand? Apply(LogEntry entry)
    {
        if (entry.Kind != EntryKind.Command)
            return null;
        try
        {
            if (CommandEnvelope.IsEnvelope(entry.Payload.Span))
                return Apply(entry, CommandEnvelope.Decode(entry.Payload));
            machine.Apply(entry.Index, entry.Payload);
            return null;
        }
        catch (InvalidDataException e)
        {
            throw Unreadable($"entry {entry.Index} of the Raft log", e);
        }
    }

    /// <inheritdoc cref="IStateMachine.InBatch"/>
    public void InBatch(Action apply) => machine.InBatch(apply);

    /// <inheritdoc cref="IStateMachine.CaptureSnapshot"/>
    public Action<IBufferWriter<byte>> CaptureSnapshot()
    {
        var sessions = _sessions.ToSnapshot();
        var state = machine.CaptureSnapshot();
        return output =>
        {
            WriteSessions(output, RecordSerializer.Serialize(sessions));
            state(output);
        };
    }

    /// <inheritdoc cref="IStateMachine.ReadSnapshot"/>
    /// <exception cref="LogException">the snapshot cannot be read</exception>
    public Action ReadSnapshot(ulong index, ReadOnlyMemory<byte> snapshot)
    {
        try
        {
            var length = SessionsLength(snapshot.Span);
            var sessions = length is { } bytes
                ? RecordSerializer.Deserialize<SerializedSessions>(snapshot.Slice(HeaderSize, bytes))
                : new SerializedSessions();
            var state = machine.ReadSnapshot(index, length is { } skip ? snapshot[(HeaderSize + skip)..] : snapshot);
            return () =>
            {
                _sessions.Restore(sessions);
                state();
            };
        }
        catch (InvalidDataException e)
        {
            throw Unreadable($"the snapshot at index {index}", e);
        }
    }

    private static void WriteSessions(IBufferWriter<byte> output, byte[] sessions)
    {
        var header = output.GetSpan(HeaderSize);
        header[0] = CommandEnvelope.Mark;
        header[1] = SnapshotVersion;
        BinaryPrimitives.WriteInt32LittleEndian(header[2..], sessions.Length);
        output.Advance(HeaderSize);
        output.Write(sessions);
    }

    private AppliedCommand Apply(LogEntry entry, in CommandEnvelope envelope)
    {
        var dedup = _sessions.Begin(envelope, entry.Index);
        if (dedup.Kind != DedupKind.New)
            return new AppliedCommand(envelope.Client, envelope.Sequence, dedup.Result);
        var result = envelope.FenceTerm != 0 && envelope.FenceTerm != entry.Term
            ? new Applied(entry.Index, new Rejection(RefusalKind.Stale, FencedProposer.Subject))
            : machine.Apply(entry.Index, envelope.Command);
        _sessions.End(envelope, result);
        return new AppliedCommand(envelope.Client, envelope.Sequence, result);
    }

    /// <summary>The size of the session data in bytes; null if the snapshot has none.</summary>
    private static int? SessionsLength(ReadOnlySpan<byte> snapshot)
    {
        if (snapshot is not [CommandEnvelope.Mark, ..])
            return null;
        if (snapshot.Length < HeaderSize)
            throw new InvalidDataException($"the snapshot ends after {snapshot.Length} bytes");
        if (snapshot[1] != SnapshotVersion)
            throw new InvalidDataException(
                $"the snapshot has version {snapshot[1]}, but this swarmnet supports version {SnapshotVersion}");
        var length = BinaryPrimitives.ReadInt32LittleEndian(snapshot[2..]);
        if (length < 0 || length > snapshot.Length - HeaderSize)
            throw new InvalidDataException(
                $"the snapshot of {snapshot.Length} bytes has an invalid session data length of {length} bytes");
        return length;
    }

    private static LogException Unreadable(string subject, InvalidDataException e) => new(
        LogFailure.Unreadable,
        $"{subject} is intact but cannot be applied: {e.Message}. "
        + "The manager stops rather than skip it; a newer version may have written it.",
        e);
}

/// <summary>The outcome of an applied command, for its proposer.</summary>
/// <param name="Result">null if it is no longer known whether an earlier copy was applied; this one was not</param>
internal readonly record struct AppliedCommand(UInt128 Client, ulong Sequence, Applied? Result);
