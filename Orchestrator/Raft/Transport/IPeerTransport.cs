using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <summary>The non-blocking transport to peers. Messages may be lost, delayed or duplicated.</summary>
public interface IPeerTransport
{
    /// <summary>Sets this member's identity. Call it once, before any other method.</summary>
    /// <param name="format">the latest command format that this member reads; announced to peers</param>
    /// <param name="lost">called, on any thread, when the connection to a member breaks</param>
    void Attach(MemberId self, ulong incarnation, int format, Action<MemberId> lost);

    /// <summary>Sets the peers and their addresses. The removed list contains only permanent removals.</summary>
    void SetPeers(Membership membership);

    /// <summary>Queues the message, or drops it if the peer's queue is full.</summary>
    void Send(Message message);

    PeerLink LinkTo(MemberId member);

    /// <summary>The link is up, and the member's kernel acknowledges its data, however busy the member is.</summary>
    bool IsHostUp(MemberId member);
}

/// <param name="Problem">why the link is down, for display; empty if no problem is known</param>
public readonly record struct PeerLink(bool IsUp, string Problem)
{
    /// <summary>The latest command format that the peer announced; 0 unless it is connected to this member.</summary>
    public int Format { get; init; }
}
