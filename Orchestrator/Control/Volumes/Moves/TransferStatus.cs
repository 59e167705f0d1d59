namespace Orchestrator.Control.Volumes.Moves;

/// <summary>One attempt to copy volumes to another node in incremental passes.</summary>
/// <remarks>The status exists only in the leader's memory, so a leadership change loses it.</remarks>
public sealed record TransferStatus
{
    /// <summary>A step is running: opening the streams, starting the receiver, or a copy pass.</summary>
    public bool IsBusy { get; init; } = true;

    /// <summary>The receiver has been started, and may have written to the target volumes.</summary>
    public bool IsStarted { get; init; }

    public int Passes { get; init; }

    public bool IsFinal { get; init; }

    public long TotalBytes { get; init; }

    /// <inheritdoc cref="VolumeTransferFrame.Note"/>
    public string Note { get; init; } = "";

    /// <summary>Bytes read in the latest pass.</summary>
    public long Bytes { get; init; }

    public long PreviousBytes { get; init; }

    /// <summary>When the latest frame arrived, or the step began.</summary>
    public DateTimeOffset ActiveAt { get; init; }

    /// <summary>Null unless the attempt has failed.</summary>
    public string? Error { get; init; }

    /// <summary>The node that reported the error, or whose connection was lost.</summary>
    public NodeId? FailedNode { get; init; }

    public bool IsFatal { get; init; }

    public TransferStatus Starting(TransferCommand command, DateTimeOffset now) => this with
    {
        IsBusy = true, IsStarted = true, Passes = Passes + (command == TransferCommand.Start ? 0 : 1),
        IsFinal = command == TransferCommand.FinalPass, Bytes = 0, PreviousBytes = Bytes, ActiveAt = now,
    };
}

public enum TransferCommand
{
    None,
    Open,
    Start,
    Pass,
    FinalPass,

    /// <summary>Runs before the accompanying state changes are proposed. The others run after the commit.</summary>
    Close,
}
