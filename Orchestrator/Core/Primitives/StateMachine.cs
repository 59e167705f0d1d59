using System.Buffers;

namespace Orchestrator.Core.Primitives;

/// <summary>The replicated state machine. One loop calls it, in log order; slow work runs off that loop.</summary>
public interface IStateMachine
{
    /// <summary>Applies one committed command. Deterministic: same commands, same state, on every member.</summary>
    /// <param name="index">log index of the command: at least 1, and increasing</param>
    /// <exception cref="InvalidDataException">the command cannot be read: the process must stop</exception>
    Applied Apply(ulong index, ReadOnlyMemory<byte> command);

    /// <summary>Runs several calls of <see cref="Apply"/>. Watchers need not be woken before the last one.</summary>
    void InBatch(Action apply) => apply();

    /// <summary>Captures the state as of the last applied command. Returns immediately.</summary>
    /// <returns>a deterministic serializer that may run on any thread while commands are applied</returns>
    Action<IBufferWriter<byte>> CaptureSnapshot();

    /// <summary>Reads a state that <see cref="CaptureSnapshot"/> wrote. On any thread; changes nothing.</summary>
    /// <param name="index">the last log index included in the snapshot</param>
    /// <returns>an action, called by the loop, that replaces the whole state in one step</returns>
    /// <exception cref="InvalidDataException">the snapshot cannot be read</exception>
    Action ReadSnapshot(ulong index, ReadOnlyMemory<byte> snapshot);
}

public interface IProposer
{
    /// <summary>The size limit of one log entry.</summary>
    const int MaxCommandBytes = 8 * 1024 * 1024;

    /// <summary>Completes when the command is durable, committed and applied here.</summary>
    /// <exception cref="ProposalException">the command may or may not be applied later</exception>
    ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct);

    /// <summary>Completes when the local state includes every command acknowledged before the call.</summary>
    ValueTask ReadBarrierAsync(CancellationToken ct);
}

/// <summary>The result of a committed command: accepted, or rejected as a whole without effect.</summary>
public readonly record struct Applied(ulong Index, Rejection? Rejection)
{
    public bool Accepted => Rejection is null;
}

/// <param name="Subject">which object, as <c>table/key</c></param>
public sealed record Rejection(RefusalKind Kind, string Subject);

public enum RefusalKind
{
    /// <summary>The object changed since it was read: read it again and retry.</summary>
    Stale,

    Missing,

    Exists,

    /// <summary>Another object of the table has this name (names ignore case).</summary>
    NameTaken,

    InUse,
}

public sealed class ProposalException(ProposalFailure failure, string message) : Exception(message)
{
    public ProposalFailure Failure { get; } = failure;
}

public enum ProposalFailure
{
    TooLarge,
    Overloaded,
    ShuttingDown,
    NoLeader,

    /// <summary>A manager does not support the command's format.</summary>
    TooNew,
}
