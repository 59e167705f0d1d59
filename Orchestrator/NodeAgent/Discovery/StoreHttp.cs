using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Security;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Calls etcd or Consul. Calls are rare, so each reconnects, and rotated certificates apply at once.</summary>
internal sealed class StoreHttp(DiscoverySettings settings, TimeProvider time)
{
    private const int MaxErrorLength = 200;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    private volatile int _preferred;

    /// <summary>Runs an operation on each endpoint until it succeeds, starting with the last one that did.</summary>
    /// <exception cref="DiscoveryException">it failed on all endpoints</exception>
    public async Task<T> OnAnyEndpointAsync<T>(Func<string, Task<T>> operation)
    {
        var problems = new SortedSet<string>(StringComparer.Ordinal);
        var first = _preferred;
        for (var tried = 0; tried < settings.Addresses.Length; tried++)
        {
            var index = (first + tried) % settings.Addresses.Length;
            var endpoint = settings.Addresses[index];
            try
            {
                var result = await operation(endpoint);
                _preferred = index;
                return result;
            }
            catch (DiscoveryException e)
            {
                problems.Add($"{endpoint}: {e.Message}");
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
            {
                // JsonNode throws these for a value of an unexpected kind, and for a duplicate property.
                problems.Add($"{endpoint}: the response is not that of {settings.Scheme}");
            }
        }
        throw new DiscoveryException(string.Join("; ", problems));
    }

    /// <returns>the parsed body; null for an allowed status 404</returns>
    /// <exception cref="DiscoveryException">no response, or an error status</exception>
    public async Task<JsonNode?> SendAsync(string endpoint, StoreRequest call, CancellationToken ct)
    {
        using var deadline = new Deadline(RequestTimeout, time, ct);
        var certificates = new X509Certificate2Collection();
        try
        {
            // A redirect or a proxy would receive the credentials.
            using var client = new HttpClient(new SocketsHttpHandler
            {
                UseProxy = false, UseCookies = false, AllowAutoRedirect = false, SslOptions = LoadTls(certificates),
                ConnectCallback = ConnectAsync,
            })
            {
                Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = 4 * 1024 * 1024,
            };
            using var request = new HttpRequestMessage(
                call.Method, new Uri($"{(settings.UsesTls ? "https" : "http")}://{endpoint}{call.Path}"));
            if (call.Body is not null)
                request.Content = new StringContent(call.Body, Encoding.UTF8, "application/json");
            if (call.TokenHeader is not null && call.Secret is not null)
                request.Headers.TryAddWithoutValidation(call.TokenHeader, call.Secret);
            using var response = await client.SendAsync(request, deadline.Token);
            var body = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(deadline.Token));
            if (response.StatusCode == HttpStatusCode.NotFound && call.AllowsNotFound(response))
                return null;
            return response.IsSuccessStatusCode
                ? JsonNode.Parse(body)
                : throw new DiscoveryException($"status {(int)response.StatusCode}: {Excerpt(body, call.Secret)}");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or CryptographicException
            or UriFormatException)
        {
            throw new DiscoveryException(Excerpt(e.GetBaseException().Message, call.Secret));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new DiscoveryException($"no response within {RequestTimeout.TotalSeconds:0} s");
        }
        finally
        {
            foreach (var certificate in certificates)
                certificate.Dispose();
        }
    }

    /// <summary>Both stores encode values in Base64.</summary>
    /// <returns>null if there is no valid value</returns>
    public static string? Decode(JsonNode? value) =>
        value?.GetValue<string>() is { } text && System.Buffers.Text.Base64.IsValid(text)
            ? Encoding.UTF8.GetString(Convert.FromBase64String(text))
            : null;

    /// <summary>Like the default callback, but resolves with <see cref="DnsSource.AddressesOfAsync"/>.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ct)
    {
        var addresses = await DnsSource.AddressesOfAsync(context.DnsEndPoint.Host).WaitAsync(ct);
        var socket = await SocketCalls.ConnectTcpAsync(addresses, context.DnsEndPoint.Port, ct);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static string Excerpt(string text, string? secret)
    {
        if (!string.IsNullOrEmpty(secret))
            text = text.Replace(secret, "[redacted]", StringComparison.Ordinal);
        return SanitizedText.ReplaceControls(text, ' ', MaxErrorLength).Trim();
    }

    /// <param name="loaded">receives the certificates, for disposal</param>
    private SslClientAuthenticationOptions LoadTls(X509Certificate2Collection loaded)
    {
        var options = new SslClientAuthenticationOptions();
        if (settings.Option("ca-file") is { } ca)
        {
            options.CertificateChainPolicy = CertificateCheck.OfflinePolicy();
            options.CertificateChainPolicy.CustomTrustStore.AddRange(
                Import(SettingFile.Read(ca, "the ca-file"), ca, loaded));
        }
        if (settings.Option("cert-file") is { } path && settings.Option("key-file") is { } key)
        {
            var pem = SettingFile.Read(path, "the cert-file");
            var chain = Import(pem, path, loaded);
            try
            {
                var leaf = X509Certificate2.CreateFromPem(pem, SettingFile.Read(key, "the key-file"));
                loaded.Add(leaf);
                options.ClientCertificateContext = SslStreamCertificateContext.Create(leaf, chain, offline: true);
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                throw new DiscoveryException($"{key} is not the unencrypted PEM key of the certificate in {path}");
            }
        }
        return options;
    }

    private static X509Certificate2Collection Import(string pem, string path, X509Certificate2Collection loaded)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new DiscoveryException($"{path} has an invalid certificate: {e.Message}");
        }
        loaded.AddRange(certificates);
        return certificates.Count > 0 ? certificates : throw new DiscoveryException($"{path} has no PEM certificate");
    }
}

/// <summary>Not a record, because a record's ToString would show the secret.</summary>
internal sealed class StoreRequest(HttpMethod method, string path, string? body = null)
{
    public HttpMethod Method => method;

    public string Path => path;

    public string? Body => body;

    /// <summary>The header that carries <see cref="Secret"/>; null if the body does.</summary>
    public string? TokenHeader { get; init; }

    /// <summary>Removed from error messages.</summary>
    public string? Secret { get; init; }

    /// <summary>Whether a response with status 404 means that the object does not exist.</summary>
    public Func<HttpResponseMessage, bool> AllowsNotFound { get; init; } = static _ => false;
}
