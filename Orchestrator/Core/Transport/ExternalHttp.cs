using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Core.Transport;

/// <summary>For requests to a configured server outside the cluster: no redirects, cookies or trace headers.</summary>
public static class ExternalHttp
{
    /// <param name="roots">PEM; if empty, the host's roots are trusted</param>
    public static SocketsHttpHandler CreateHandler(string url, string roots)
    {
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseCookies = false, UseProxy = !new Uri(url).IsLoopback,
            ActivityHeadersPropagator = null,
        };
        if (roots.Length == 0)
            return handler;
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
        };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPem(roots);
        return handler;
    }
}
