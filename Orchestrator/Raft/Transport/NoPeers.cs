using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <summary>The no-op transport of a single-member group.</summary>
internal sealed class NoPeers : IPeerTransport
{
    public void Attach(MemberId self, ulong incarnation, int format, Action<MemberId> lost)
    {
        // No connections can break.
    }

    public void SetPeers(Membership membership)
    {
        // No peers to connect to.
    }

    public void Send(Message message)
    {
        // No peers to send to.
    }

    public bool IsHostUp(MemberId member) => false;

    public PeerLink LinkTo(MemberId member) => new(false, "this manager has no connections to other managers");
}
