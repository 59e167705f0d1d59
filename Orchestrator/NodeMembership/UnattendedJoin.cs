using Orchestrator.Api;
using Orchestrator.Discovery;
using Orchestrator.Security;

namespace Orchestrator.NodeMembership;

/// <summary>Joins a cluster with the token in a file, through a discovered manager.</summary>
internal sealed class UnattendedJoin(LocalNode node, string tokenFile, ManagerSearch search, TimeProvider time)
{
    private readonly ManagerProbe _probe = new(time);

    /// <returns>the problem; null if no further round is needed</returns>
    public async Task<string?> TryAsync(CancellationToken ct)
    {
        string text;
        try
        {
            text = SettingFile.ReadSecret(tokenFile, "the join token file");
        }
        catch (DiscoveryException e)
        {
            return e.Message;
        }
        return JoinToken.TryParse(text, out var token, out var problem)
            ? await search.RunAsync((address, attempt) => TryAsync(address, token, attempt), ct)
            : $"{tokenFile}: {problem}";
    }

    /// <summary>A join blocks init, join and leave, so only a verified manager gets that far.</summary>
    private async Task<SearchFailure?> TryAsync(string address, JoinToken token, CancellationToken ct)
    {
        try
        {
            await _probe.VerifyAsync(address, token, ct);
            await node.JoinUnattendedAsync(
                new JoinCommand { JoinToken = token.Reveal(), RemoteAddresses = [address] },
                identity => AdvertisedAsync(address, identity, ct), ct);
            return null;
        }
        catch (PeerException e)
        {
            return ManagerProbe.FailureOf(e);
        }
        catch (ApiException e)
        {
            return new SearchFailure(SearchStage.Verified, e.Message);
        }
    }

    /// <returns>empty on failure: the node then searches again, as a member</returns>
    private async Task<ImmutableArray<string>> AdvertisedAsync(
        string address, LiveIdentity identity, CancellationToken ct)
    {
        try
        {
            return [await _probe.LeaderAsync(address, ClusterConnector.ForNode(identity, time), ct)];
        }
        catch (PeerException)
        {
            return [];
        }
    }
}
