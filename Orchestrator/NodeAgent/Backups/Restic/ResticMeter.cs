namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>The progress of one operation. Written by the operation, and read by the sender of reports.</summary>
internal sealed class ResticMeter
{
    private long _done;
    private long _total;
    private long _steps;
    private bool _isBlocked;

    /// <summary>restic is waiting for the consumer of its output, which does not count as a stall.</summary>
    public bool IsBlocked
    {
        get => Volatile.Read(ref _isBlocked);
        set => Volatile.Write(ref _isBlocked, value);
    }

    public long BytesDone
    {
        get => Volatile.Read(ref _done);
        set => Volatile.Write(ref _done, value);
    }

    public long BytesTotal
    {
        get => Volatile.Read(ref _total);
        set => Volatile.Write(ref _total, value);
    }

    /// <summary>Changes whenever restic has advanced, even without reading much.</summary>
    public long Steps
    {
        get => Volatile.Read(ref _steps);
        set => Volatile.Write(ref _steps, value);
    }
}
