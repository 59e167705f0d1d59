using Microsoft.Extensions.Logging;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Security;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Library;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Raft;

public sealed record RaftContext(IStateMachine Machine, ILogger Logger, TimeProvider Time)
{
    /// <summary>The latest command format that the state machine reads, announced to peers; 0 for none.</summary>
    public int Format { get; init; }

    public IPeerTransport Transport { get; init; } = new NoPeers();

    public ILogDisk Disk { get; init; } = new PosixDisk();

    public IdSource Ids { get; init; } = IdSource.Secure;

    /// <inheritdoc cref="RaftStorageOptions.Encryption"/>
    public DiskEncryption? Encryption { get; init; }

    /// <summary>The member's identity for a new directory; null to bootstrap a new group.</summary>
    public NewMember? InitialMember { get; init; }
}

internal sealed class NodeLoopContext
{
    private ulong _appliedIndex;

    public required RaftNodeOptions Options { get; init; }

    public required MemberId Self { get; init; }

    public required RaftCore Core { get; init; }

    /// <summary>Its lock guards <see cref="Core"/>.</summary>
    public required SharedCore Shared { get; init; }

    public required NodeDisk Disk { get; init; }

    public required ReplicatedState State { get; init; }

    /// <summary>The position and membership of the snapshot from which the state was restored.</summary>
    public required AppliedState Start { get; init; }

    public required NodeInbox Inbox { get; init; }

    public required Signal Wake { get; init; }

    public required StatusBroadcaster StatusPublisher { get; init; }

    public required RaftContext Dependencies { get; init; }

    public IPeerTransport Transport => Dependencies.Transport;

    public TimeProvider Time => Dependencies.Time;

    public IdSource Ids => Dependencies.Ids;

    /// <summary>The last applied index. Thread-safe.</summary>
    public ulong AppliedIndex => Volatile.Read(ref _appliedIndex);

    public void SetApplied(ulong index) => Volatile.Write(ref _appliedIndex, index);

    /// <summary>The member is connected and, if this is the leader, responding. Call on the loop only.</summary>
    public bool IsResponding(MemberId member) => member == Self || (Transport.LinkTo(member).IsUp
        && (Core.Role != RaftRole.Leader || Core.Progress.Any(known => known.Id == member && known.IsActive)));

    /// <summary>The member is responding, and stores entries. Call on the loop only.</summary>
    public bool IsReachable(MemberId member) => IsResponding(member) && !Core.IsStalled(member);
}
