using System.Net;
using System.Net.Security;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Api.Access;

/// <summary>The server certificates of the API's TLS listener. They exist only in memory.</summary>
/// <param name="fallback">presented until this node first has the API's CA; no client trusts it</param>
internal sealed class ApiCertificates(ApiContext api, WebCertificate fallback)
{
    /// <summary>Bounds the cache: a wildcard listener is reachable under all of 127.0.0.0/8.</summary>
    private const int MaxAddresses = 64;

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(30);
    private static readonly TimeSpan RenewAfter = TimeSpan.FromDays(1);

    private readonly Dictionary<IPAddress, Issued> _issued = [];
    private readonly Lock _lock = new();

    /// <param name="local">the address that the client has connected to</param>
    public SslServerAuthenticationOptions For(EndPoint? local) => new()
    {
        ServerCertificateContext = ContextFor(ClientAddress.Unmap(((IPEndPoint)local!).Address)),
        AllowRenegotiation = false,
        // Requested but optional. The handshake proves possession of the key; authentication looks up the digest.
        ClientCertificateRequired = true,
#pragma warning disable CA5359 // this accepts the client's certificate for that lookup, not a server's
        RemoteCertificateValidationCallback = static (_, _, _, _) => true,
#pragma warning restore CA5359
        // An unauthenticated client must not make the manager fetch the URLs in its certificate.
        CertificateChainPolicy = CertificateCheck.OfflinePolicy(),
    };

    private SslStreamCertificateContext? ContextFor(IPAddress local)
    {
        var (settings, now) = (api.Manager?.Store.Current.Access, api.Time.GetUtcNow());
        lock (_lock)
        {
            var issued = _issued.GetValueOrDefault(local);
            // A demoted manager keeps its certificate, so that clients can read why it rejects them.
            if (settings is null)
                return issued?.Context ?? fallback.Current().ServerCertificateContext;
            if (issued is not null && issued.Settings.CaCertificate == settings.CaCertificate
                && issued.Settings.Addresses.SequenceEqual(settings.Addresses)
                && (now - issued.At).Duration() < RenewAfter)
                return issued.Context;
            if (_issued.Count >= MaxAddresses)
                _issued.Clear();
            string[] hosts =
            [
                local.ToString(), "localhost", api.Node.Engine.Hostname, api.Node.Status.Address,
                .. settings.Addresses.Select(address => new Uri($"tcp://{address}").DnsSafeHost),
            ];
            var context = SslStreamCertificateContext.Create(
                ApiAuthority.IssueServer(settings, hosts, now, now + Lifetime), null, offline: true);
            return (_issued[local] = new Issued(settings, now, context)).Context;
        }
    }

    private sealed record Issued(AccessSettings Settings, DateTimeOffset At, SslStreamCertificateContext Context);
}
