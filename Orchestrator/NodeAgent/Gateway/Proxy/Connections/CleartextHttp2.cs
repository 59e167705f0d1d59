using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Connections;

/// <summary>
/// Kestrel serves HTTP/1 and HTTP/2 on one port only if TLS has negotiated the protocol. These features fake that
/// negotiation. A request's scheme is therefore unreliable: use <see cref="Exchange.IsHttps"/> instead.
/// </summary>
internal sealed class CleartextHttp2 : ITlsConnectionFeature, ITlsApplicationProtocolFeature
{
    private static readonly CleartextHttp2 Features = new();

    public static ReadOnlySpan<byte> Preface => "PRI "u8;

    public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();

    public X509Certificate2? ClientCertificate { get; set; }

    public static void Select(IFeatureCollection connection)
    {
        connection.Set<ITlsConnectionFeature>(Features);
        connection.Set<ITlsApplicationProtocolFeature>(Features);
    }

    public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
        Task.FromResult<X509Certificate2?>(null);
}
