using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft.Transport;

public sealed record PeerOptions
{
    public int QueuedMessages { get; init; } = 1024;

    /// <summary>The maximum queued bytes per peer; one message always fits.</summary>
    public long QueuedBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>Queued frames are batched into one write until it reaches this size.</summary>
    public int WriteBytes { get; init; } = 256 * 1024;

    public int MaxFrameBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The timeout from the first packet until the peer has accepted the stream.</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The idle time before a keep-alive ping, and the timeout for its response.</summary>
    public TimeSpan Ping { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long the connection to a removed member is kept, so that it learns of its removal.</summary>
    public TimeSpan RemovalLinger { get; init; } = TimeSpan.FromSeconds(10);

    public Backoff Retry { get; init; } = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(3));
}
