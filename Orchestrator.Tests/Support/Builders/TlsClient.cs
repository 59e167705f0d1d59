using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>Plain HTTPS clients of the API's TLS listener on a loopback port.</summary>
internal static class TlsClient
{
    /// <param name="issued">the response that issued a certificate or a token</param>
    public static HttpClient For(int port, JsonNode issued)
    {
        var client = For(port, (string)issued["CaCertificate"]!, issued["Certificate"] is { } pem
            ? X509Certificate2.CreateFromPem((string)pem!, (string)issued["Key"]!)
            : null);
        if (issued["Token"] is { } token)
            client.DefaultRequestHeaders.Authorization = new("Bearer", (string)token!);
        return client;
    }

    public static HttpClient For(int port, string ca, X509Certificate2? certificate = null) =>
        new(new SocketsHttpHandler { SslOptions = Options(ca, certificate) })
        {
            BaseAddress = new Uri($"https://127.0.0.1:{port}"), Timeout = ApiHost.Patience,
        };

    public static SslClientAuthenticationOptions Options(string ca, X509Certificate2? certificate = null) => new()
    {
        TargetHost = "127.0.0.1",
        ClientCertificateContext = certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true),
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { X509Certificate2.CreateFromPem(ca) },
        },
    };

    public static async Task<Answer> CallAsync(this HttpClient client, string method, string path, string? body = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        if (body is not null)
            request.Content = new StringContent(body);
        using var response = await client.SendAsync(request);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), null);
    }
}
