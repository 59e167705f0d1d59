using System.Net;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Identifies the server at a discovered <c>ip:port</c>. Failures throw <see cref="PeerException"/>.</summary>
internal sealed class ManagerProbe(TimeProvider time)
{
    /// <summary>Checks for a manager certificate from the token's CA, without sending any part of the token.</summary>
    public Task VerifyAsync(string address, JoinToken token, CancellationToken ct) =>
        WithTimeoutAsync($"the manager at {address} did not respond in time", async limited =>
        {
            using var ca = await ClusterCa.FetchAsync(new Uri($"https://{address}"), token, limited);
            return await IdentifyAsync(address, ClusterConnector.ForJoining(ca, time), limited);
        }, ct);

    public static async Task<PeerIdentity> IdentifyAsync(
        string address, ClusterConnector connector, CancellationToken ct)
    {
        var (host, port) = AddressList.Split(address);
        await using var stream = await connector.ConnectAsync(new DnsEndPoint(host, port), ct);
        return PeerIdentity.Of(stream.RemoteCertificate as X509Certificate2)
            ?? throw new PeerException(PeerProblem.NotAManager, $"the server at {address} is not a manager");
    }

    /// <summary>The leader's advertised address, which nodes keep instead of the discovered one.</summary>
    /// <remarks>The discovered address may be a TCP relay. Managers would mistake the relay's address for the node's,
    /// and send the node's traffic there.</remarks>
    public Task<string> LeaderAsync(string address, ClusterConnector connector, CancellationToken ct) =>
        WithTimeoutAsync($"the manager at {address} knows no leader", async limited =>
        {
            using var client = connector.CreateClient(Timeout.InfiniteTimeSpan, maxResponseBytes: 4 * 1024);
            var url = new Uri($"https://{address}{ClusterPaths.Leader}?{ClusterPaths.AfterTerm}=0");
            return RecordSerializer.Deserialize<LeaderInfo>(await client.GetByteArrayAsync(url, limited)).Address;
        }, ct);

    public static SearchFailure FailureOf(PeerException error) => new(
        error.Problem switch
        {
            PeerProblem.Unreachable => SearchStage.Unreachable,
            PeerProblem.WrongCluster => SearchStage.OtherCa,
            PeerProblem.Clock or PeerProblem.OwnCertificateExpired => SearchStage.Verified,
            PeerProblem.NotAManager or PeerProblem.WrongRole => SearchStage.Untrusted,
        },
        error.Message);

    private async Task<T> WithTimeoutAsync<T>(
        string timeoutMessage, Func<CancellationToken, Task<T>> call, CancellationToken ct)
    {
        using var deadline = new Deadline(TimeSpan.FromSeconds(5), time, ct);
        try
        {
            return await call(deadline.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw new PeerException(PeerProblem.Unreachable, timeoutMessage, e);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidDataException
            or UriFormatException)
        {
            throw PeerException.FindIn(e) ?? new PeerException(PeerProblem.NotAManager, e.Message, e);
        }
    }
}
