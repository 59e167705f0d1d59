using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Executable.Discovery;

/// <summary>Finds the managers for a node without a session. A manager also passes the addresses to its Raft transport,
/// so a group whose addresses all changed can elect a leader, which then commits the new addresses.</summary>
internal sealed partial class Rediscovery(RunningNode node, ManagerSearch search, TimeProvider time, ILogger logger)
{
    private readonly ManagerProbe _probe = new(time);
    private readonly ClusterConnector _connector = ClusterConnector.ForNode(node.Identity, time);
    private string _leader = "";

    /// <returns>the problem; null if a leader is known</returns>
    public Task<string?> TryAsync(CancellationToken ct) => search.RunAsync(TryAddressAsync, ct);

    /// <returns>the failure, with the last stage that the attempt reached; null if it found the leader</returns>
    private async Task<SearchFailure?> TryAddressAsync(string address, CancellationToken ct)
    {
        PeerIdentity peer;
        try
        {
            peer = await ManagerProbe.IdentifyAsync(address, _connector, ct);
        }
        catch (PeerException e)
        {
            // Fetch any CA rotation that the node has missed. It accepts a new CA only if a trusted CA has signed it.
            if (e.Problem == PeerProblem.WrongCluster)
                await node.Agent.TryCatchUpAsync(address, ct);
            return ManagerProbe.FailureOf(e);
        }
        if (node.Manager?.Replica is { Node.Status.Membership.Members: { IsEmpty: false } members } replica)
        {
            var known = members.Where(member => member.Node == peer.NodeId.Value).ToArray();
            // A cluster restored from a backup has the same CA but another Raft group, and counts as a foreign cluster.
            // That cluster's leader would demote this manager, and a demotion erases this manager's Raft log.
            if (known.Length == 0)
                return new SearchFailure(SearchStage.OtherCa, $"the manager at {address} is not in this manager's Raft "
                    + "group. If it has replaced that group, run swarmnet leave --force here and join again");
            foreach (var member in known)
                replica.Transport.Suggest(member.Id, address);
        }
        var leader = "";
        try
        {
            leader = await _probe.LeaderAsync(address, _connector, ct);
            // A partitioned manager, or one of a former group, must not end the search with an outdated leader.
            await ManagerProbe.IdentifyAsync(leader, _connector, ct);
        }
        catch (PeerException e)
        {
            return new SearchFailure(SearchStage.Verified, leader.Length == 0
                ? e.Message
                : $"the manager at {address} reports that the leader advertises {leader}, but: {e.Message}. If the "
                    + "leader has moved, restart its daemon with --advertise-addr");
        }
        node.Agent.SuggestManager(leader);
        if (Interlocked.Exchange(ref _leader, leader) != leader)
            LogFound(leader);
        return null;
    }

    [LoggerMessage(LogLevel.Information, "discovery found the leader at {Address}")]
    private partial void LogFound(string address);
}
