using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Raft.Transport;

/// <param name="deliver">receives a message and its approximate size; waits while the inbox is full</param>
public sealed class PeerReceiver(
    Func<MemberStatus> self, Func<Message, int, CancellationToken, ValueTask> deliver, PeerOptions options)
{
    /// <summary>Called with a peer's advertised address when its stream is accepted.</summary>
    public Action<MemberId, string> AddressAnnounced { private get; init; } = (_, _) => { };

    /// <summary>Gets a peer's command format when its stream starts. The result is disposed when it ends.</summary>
    public Func<MemberId, int, IDisposable?> Connected { private get; init; } = (_, _) => null;

    /// <summary>Whether a node with a manager's certificate is still a manager.</summary>
    public Func<PeerIdentity, bool> IsManager { private get; init; } = static _ => true;

    /// <exception cref="PeerRejectedException">the stream is rejected</exception>
    public PeerIdentity Check(PeerHello hello, PeerIdentity? peer)
    {
        var status = self();
        if (peer is not { IsManager: true })
            throw new PeerRejectedException(403,
                "only managers can participate in the Raft group: connect with a manager's certificate");
        if (hello.Protocol != PeerHello.CurrentProtocol)
            throw new PeerRejectedException(400, $"this manager uses version {PeerHello.CurrentProtocol} of the "
                + $"manager protocol, not {hello.Protocol}: run the same version of swarmnet on all managers");
        if (hello.Incarnation != status.Membership.Incarnation)
            throw new PeerRejectedException(410, "this member belongs to another incarnation of the cluster, from "
                + "before a forced recovery: the node must leave the cluster and join again");
        if (hello.To != status.Self.Value)
            throw new PeerRejectedException(421, $"this is member {status.Self}, not {new MemberId(hello.To)}: "
                + "another manager had this address before");
        CheckMember(new MemberId(hello.From), peer, status);
        AddressAnnounced(new MemberId(hello.From), hello.Address);
        return peer;
    }

    /// <exception cref="InvalidDataException">a frame is invalid</exception>
    /// <exception cref="PeerRejectedException">the sender was removed meanwhile</exception>
    public async Task ReadAsync(Stream stream, PeerHello hello, PeerIdentity peer, CancellationToken ct)
    {
        var (from, to) = (new MemberId(hello.From), new MemberId(hello.To));
        using var connection = Connected(from, hello.Format);
        while (await FrameStream.ReadFrameAsync<PeerFrame>(stream, options.MaxFrameBytes, ct) is { } frame)
        {
            var message = PeerCodec.ToMessage(frame, from, to);
            if (message?.IsAllowedAfterRemoval() != true)
                RejectIfRemoved(from, peer, self());
            if (message is not null)
                await deliver(message, PeerCodec.SizeOf(message), ct);
        }
    }

    private void CheckMember(MemberId from, PeerIdentity peer, MemberStatus status)
    {
        RejectIfRemoved(from, peer, status);
        // An unknown member may be new: its membership entry may not have arrived yet.
        var known = status.Membership.Find(from) ?? status.Committed.Find(from);
        if (known is not null && known.Node != peer.NodeId.Value)
            throw new PeerRejectedException(403,
                $"member {from} is node {known.Node}, but the certificate belongs to node {peer.NodeId}");
    }

    /// <summary>Rejects a removed member only once its removal is committed, which may need its vote.</summary>
    private void RejectIfRemoved(MemberId from, PeerIdentity peer, MemberStatus status)
    {
        if (status.Removed.Contains(from))
            throw new PeerRejectedException(410,
                $"member {from} was removed from the Raft group: this host must leave the cluster and join again");
        if (!IsManager(peer))
            throw new PeerRejectedException(403, $"node {peer.NodeId} has a manager certificate but is not a manager: "
                + "its certificate is being renewed, or the node was removed from the cluster");
    }
}
