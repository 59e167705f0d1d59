using Orchestrator.Core.Security;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Log;

internal sealed record RaftStorageOptions
{
    /// <summary>Dedicated to the log; created if missing.</summary>
    public required string Directory { get; init; }

    /// <summary>Node id of this host. A directory that another host wrote is rejected.</summary>
    public required string Node { get; init; }

    /// <summary>The member's identity for a new directory; otherwise ignored.</summary>
    public required NewMember InitialMember { get; init; }

    /// <summary>Encrypts the key file while autolock is on.</summary>
    public DiskEncryption? Encryption { get; init; }

    public long SegmentBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The step by which a segment is preallocated.</summary>
    public long ReserveBytes { get; init; } = 1024 * 1024;

    /// <summary>How many entries covered by the latest snapshot are still loaded at startup.</summary>
    public int KeptEntries { get; init; } = 1000;

    /// <summary>The maximum total size of those entries.</summary>
    public long KeptBytes { get; init; } = 8 * 1024 * 1024;
}

/// <summary>The identity for a new directory.</summary>
/// <param name="Initial">the initial membership: this member as the only voter, or empty for a host that waits to
/// join</param>
public sealed record NewMember(MemberId Id, Membership Initial);
