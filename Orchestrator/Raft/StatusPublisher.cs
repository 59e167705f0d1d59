using Microsoft.Extensions.Logging;

namespace Orchestrator.Raft;

/// <summary>Builds the member's status and publishes it. For the node's loop only.</summary>
internal sealed partial class StatusPublisher(NodeLoopContext context)
{
    private const string Unresponsive =
        "the manager is connected but does not respond: it is hung, cannot connect back, or has lost data";

    private const string Stalled =
        "the manager does not store changes: its disk or its daemon hangs, or the leader cannot reach it";

    private ImmutableArray<PeerStatus> _peers = [];
    private bool _hasLoggedLoss;

    /// <summary>Refreshes the peer statuses once per tick; every loop iteration would be too costly.</summary>
    public void Tick()
    {
        var peers = ImmutableArray.CreateBuilder<PeerStatus>();
        foreach (var member in context.Core.Membership.Members)
        {
            if (member.Id == context.Self)
                continue;
            var link = context.Transport.LinkTo(member.Id);
            var known = context.Core.Progress.FirstOrDefault(peer => peer.Id == member.Id);
            var isResponding = context.IsResponding(member.Id);
            var isStalled = isResponding && context.Core.IsStalled(member.Id);
            var problem = link.IsUp && !isResponding ? Unresponsive : link.Problem;
            peers.Add(new PeerStatus(member, known.Match, isResponding && !isStalled, isStalled ? Stalled : problem)
            {
                IsStalled = isStalled, Format = link.Format,
            });
        }
        _peers = peers.ToImmutable();
    }

    public void Publish(ulong applied, Leadership? leadership)
    {
        var core = context.Core;
        var status = new MemberStatus
        {
            Self = context.Self,
            Role = core.Role,
            Term = core.Term,
            Leader = core.Leader,
            CommitIndex = core.CommitIndex,
            AppliedIndex = applied,
            LastIndex = core.LastPosition.Index,
            IsWriting = context.Disk.IsWriting,
            IsStalled = core.IsStalled(context.Self),
            Membership = core.Membership,
            Committed = core.CommittedMembership,
            Format = context.Dependencies.Format,
            Peers = _peers,
            LostData = core.LostData ?? "",
        };
        context.StatusPublisher.Publish(status, leadership);
        if (status.LostData.Length > 0 && !_hasLoggedLoss)
            LogLostData(context.Dependencies.Logger, status.LostData);
        _hasLoggedLoss |= status.LostData.Length > 0;
    }

    [LoggerMessage(LogLevel.Critical, "this manager no longer participates in the Raft group: {Why}")]
    private static partial void LogLostData(ILogger logger, string why);
}
