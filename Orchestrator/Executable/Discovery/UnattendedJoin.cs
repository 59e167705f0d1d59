using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Clustering;
using Orchestrator.Manager.Api;
using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Executable.Discovery;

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
            ? await SearchAsync(token, ct)
            : $"{tokenFile}: {problem}";
    }

    /// <summary>Probes the discovered addresses concurrently, but joins through one at a time.</summary>
    private async Task<string?> SearchAsync(JoinToken token, CancellationToken ct)
    {
        using var joinLock = new SemaphoreSlim(1);
        var (hasCertificate, failure) = (false, (SearchFailure?)null);
        return await search.RunAsync(AttemptAsync, ct);

        async Task<SearchFailure?> AttemptAsync(string address, CancellationToken attemptToken)
        {
            try
            {
                // A join holds the node's command lock, which blocks init, join and leave. So verify the manager first.
                await _probe.VerifyAsync(address, token, attemptToken);
            }
            catch (PeerException e)
            {
                return ManagerProbe.FailureOf(e);
            }
            using var permit = await joinLock.AcquireAsync(attemptToken);
            // Once a manager has issued a certificate, that join's outcome is final: another would add a new node.
            if (hasCertificate)
                return failure;
            try
            {
                var command = new JoinCommand { JoinToken = token.Reveal(), RemoteAddresses = [address] };
                await node.JoinUnattendedAsync(command, identity =>
                {
                    hasCertificate = true;
                    return LeaderAddressAsync(address, identity, attemptToken);
                }, attemptToken);
                failure = null;
            }
            catch (ApiException e)
            {
                failure = new SearchFailure(SearchStage.Verified, e.Message);
            }
            return failure;
        }
    }

    /// <returns>empty on failure: the node then searches again, as a member</returns>
    private async Task<ImmutableArray<string>> LeaderAddressAsync(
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
