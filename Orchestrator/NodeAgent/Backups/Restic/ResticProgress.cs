namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>The progress of one operation. Written by the operation, and read by the sender of reports.</summary>
internal sealed class ResticProgress
{
    /// <summary>restic is waiting for the consumer of its output, which does not count as a stall.</summary>
    public volatile bool IsBlocked;

    public long BytesDone
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public long BytesTotal
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>A counter for stall detection. It changes whenever restic advances, even if it reads little.</summary>
    public long Steps
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }
}
