using System.Net;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>Bootstraps trust in the cluster's CA from a join token.</summary>
public static class ClusterCa
{
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(40);

    /// <summary>Fetches the CA certificate from an unverified manager, and checks it against the digest in the token,
    /// which is not sent. Later requests need a new connection, verified against this CA.</summary>
    /// <param name="manager"><c>https://ip:port</c></param>
    /// <exception cref="PeerException">unreachable, not a manager, or not the token's cluster</exception>
    public static async Task<X509Certificate2> FetchAsync(Uri manager, JoinToken token, CancellationToken ct)
    {
        using var client = ClusterConnector.ForFetchingCa().CreateClient(FetchTimeout, PemText.MaxLength);
        client.BaseAddress = manager;
        var ca = await GetAsync(client, ct);
        if (token.IsFor(ca))
            return ca;
        ca.Dispose();
        throw new PeerException(
            PeerProblem.WrongCluster,
            $"the cluster at {manager.Authority} is not the one this token was created for (the digest of its CA "
            + "differs), or its CA was rotated: check the address, and get the token again from a manager of that "
            + "cluster; the token was not sent");
    }

    private static async Task<X509Certificate2> GetAsync(HttpClient client, CancellationToken ct)
    {
        try
        {
            var pem = await client.GetStringAsync(new Uri(ClusterPaths.Ca, UriKind.Relative), ct);
            return CertificateAuthority.ReadCertificate(pem);
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.Conflict)
        {
            throw new PeerException(PeerProblem.Unreachable, CaRotations.JoinRejection, e);
        }
        catch (HttpRequestException e)
        {
            throw PeerException.FindIn(e) ?? NotAManager(client.BaseAddress!, e);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw new PeerException(
                PeerProblem.Unreachable, $"the manager at {client.BaseAddress!.Authority} did not respond in time", e);
        }
        catch (InvalidDataException e)
        {
            throw NotAManager(client.BaseAddress!, e);
        }
    }

    private static PeerException NotAManager(Uri manager, Exception e) => new(
        PeerProblem.NotAManager, $"the server at {manager.Authority} did not respond as a manager: {e.Message}", e);
}
