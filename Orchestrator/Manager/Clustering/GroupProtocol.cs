using MessagePack;

namespace Orchestrator.Manager.Clustering;

/// <summary>Raft membership requests, sent to the cluster port with a manager certificate. Only the leader serves them.
/// An error is a status with a plain-text message: 400 malformed, 403 not a manager, 409 conflict, 410 member removed
/// permanently, 503 not the leader (<see cref="Core.Model.ClusterPaths.LeaderHeader"/>) or busy.</summary>
public static class GroupPaths
{
    /// <summary>GET: → <see cref="RaftGroup"/>.</summary>
    public const string Group = "/swarmnet/v1/raft/group";

    /// <summary>POST: <see cref="RaftJoinRequest"/> → <see cref="RaftGroup"/>. Adds a member, or updates its address.
    /// Idempotent.</summary>
    public const string Join = "/swarmnet/v1/raft/join";

    /// <summary>GET, on any manager: → the random ID of its daemon process, which reveals a cloned host.</summary>
    public const string Process = "/swarmnet/v1/raft/process";
}

[MessagePackObject]
public sealed record RaftJoinRequest
{
    /// <summary>Chosen at random each time a host becomes a manager; never 0.</summary>
    [Key(0)] public ulong MemberId { get; init; }

    /// <summary>The Raft cluster ID, as in etcd; not a restart counter. A forced recovery creates a new ID.</summary>
    [Key(1)] public ulong Incarnation { get; init; }

    /// <summary>The advertised address, <c>ip:port</c>. The member must already be listening on it.</summary>
    [Key(2)] public string Address { get; init; } = "";

    /// <summary>The newest version of the log entry format that the member can read.</summary>
    [Key(3)] public int Format { get; init; }
}

[MessagePackObject]
public sealed record RaftGroup
{
    [Key(0)] public ulong Incarnation { get; init; } // the Raft cluster ID

    /// <summary>Each member's <c>ip:port</c>.</summary>
    [Key(1)] public ImmutableArray<string> Managers { get; init; } = [];
}
