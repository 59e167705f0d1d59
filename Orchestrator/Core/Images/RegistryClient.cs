using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Images;

/// <summary>Queries image registries. It needs no engine.</summary>
/// <param name="insecure">all other registries require TLS</param>
public sealed class RegistryClient(
    Func<HttpMessageHandler> createHandler, InsecureRegistries insecure, TimeProvider time)
    : IDisposable
{
    private const int MaxCacheEntries = 256;
    private const int MaxCachedChars = 8 * 1024; // a longer list of platforms is not cached

    /// <summary>Covers all requests of one operation, because a CLI user is waiting.</summary>
    private static readonly TimeSpan TotalTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan DialTimeout = TimeSpan.FromSeconds(5);

    private readonly Lazy<HttpMessageInvoker> _http = new(() => new HttpMessageInvoker(createHandler()));

    /// <summary>The manifests that <see cref="FindAsync"/> has read, by <see cref="KeyOf"/>.</summary>
    private readonly ConcurrentDictionary<string, CacheEntry> _cache = new(StringComparer.Ordinal);

    public RegistryClient(InsecureRegistries insecure, TimeProvider time)
        : this(() => CreateHandler(insecure), insecure, time)
    {
    }

    /// <summary>Used if no direct connection to a registry succeeds.</summary>
    public IEngineRegistryClient? Engine { get; set; }

    /// <param name="credentials">null for anonymous access</param>
    /// <exception cref="RegistryException">no response, access denied, or no such image</exception>
    public async Task<RegistryImage> FindAsync(ImageName image, RegistryCredentials? credentials, CancellationToken ct)
    {
        try
        {
            return await FindDirectlyAsync(image, credentials, ct);
        }
        catch (RegistryException e) when (Engine is not null && IsConnectionFailure(e))
        {
            if (await Engine.FindAsync(image, credentials, ct) is { } found)
                return found;
            throw;
        }
    }

    private Task<RegistryImage> FindDirectlyAsync(
        ImageName image, RegistryCredentials? credentials, CancellationToken ct) =>
        WithTimeoutAndErrorsAsync(image.Registry, async token =>
        {
            var client = new RegistrySession(_http.Value, insecure, image.Registry, credentials);
            // Docker Hub's rate limit counts each GET of a manifest, but no HEAD. The HEAD also proves access.
            var head = await client.HeadAsync($"{image.Path}/manifests/{image.Reference}", token);
            if (head is null || (image.Digest.Length > 0 && image.Digest != head.Digest))
                return await DownloadAsync(client, image, token);
            if (_cache.GetValueOrDefault(KeyOf(image, head.Digest))?.Image is { } known)
                return known;
            try
            {
                return await DownloadAsync(client, image, token);
            }
            catch (RegistryException e) when (e.Status == (int)HttpStatusCode.TooManyRequests)
            {
                return head; // without its platforms
            }
        }, ct);

    /// <summary>
    /// The paths of the image's <c>VOLUME</c> instructions. Null unless <see cref="FindAsync"/> has resolved the
    /// digest, so that a client that avoids registries causes no request.
    /// </summary>
    /// <exception cref="RegistryException">the registry does not respond, or refuses</exception>
    public Task<ImmutableArray<string>?> FindVolumesAsync(
        ImageName image, RegistryCredentials? credentials, CancellationToken ct) =>
        ReadConfigAsync<ImmutableArray<string>?>(
            image, credentials, json => ImageManifest.ReadVolumes(json), fallback: null, ct);

    /// <summary>Null unless <see cref="FindAsync"/> has resolved the digest, and the image states the time.</summary>
    /// <exception cref="RegistryException">the registry does not respond, or refuses</exception>
    public Task<DateTimeOffset?> FindCreationTimeAsync(
        ImageName image, RegistryCredentials? credentials, CancellationToken ct) =>
        ReadConfigAsync(image, credentials, ImageManifest.ReadCreationTime, fallback: null, ct);

    /// <exception cref="RegistryException">the registry rejects them or does not respond</exception>
    public async Task LoginAsync(string registry, RegistryCredentials credentials, CancellationToken ct)
    {
        try
        {
            var session = new RegistrySession(_http.Value, insecure, registry, credentials);
            await WithTimeoutAndErrorsAsync(registry, token => session.GetAsync("", [], token), ct);
        }
        catch (RegistryException e) when (Engine is not null && IsConnectionFailure(e))
        {
            if (!await Engine.TryLoginAsync(credentials, ct))
                throw;
        }
    }

    public void Dispose()
    {
        if (_http.IsValueCreated)
            _http.Value.Dispose();
    }

    private Task<T> ReadConfigAsync<T>(
        ImageName image, RegistryCredentials? credentials, Func<ReadOnlyMemory<byte>, T> read, T fallback,
        CancellationToken ct) =>
        WithTimeoutAndErrorsAsync(image.Registry, async token =>
        {
            if (_cache.GetValueOrDefault(KeyOf(image, image.Digest))?.Manifest is not { } manifest)
                return fallback;
            var client = new RegistrySession(_http.Value, insecure, image.Registry, credentials);
            if (manifest.FirstImage is { Length: > 0 } digest)
            {
                var response = await client.GetAsync(
                    $"{image.Path}/manifests/{digest}", ImageManifest.ManifestMediaTypes, token);
                manifest = ImageManifest.Read(response.Body, response.Type);
            }
            if (manifest.Config.Length == 0)
                return fallback;
            var config = await client.GetAsync($"{image.Path}/blobs/{manifest.Config}", [], token);
            return read(config.Body);
        }, ct);

    private async Task<RegistryImage> DownloadAsync(RegistrySession client, ImageName image, CancellationToken ct)
    {
        var response = await client.GetAsync(
            $"{image.Path}/manifests/{image.Reference}", ImageManifest.ManifestMediaTypes, ct);
        var manifest = ImageManifest.Read(response.Body, response.Type);
        var digest = image.Digest.Length > 0 ? image.Digest : DigestOf(response.Body, "sha256");
        if (DigestOf(response.Body, digest[..digest.IndexOf(':')]) != digest)
            throw new RegistryException(0, $"the registry {image.Registry} sent content that does not match {digest}");
        var platforms = manifest.Platforms;
        if (manifest.Config.Length > 0)
        {
            var config = await client.GetAsync($"{image.Path}/blobs/{manifest.Config}", [], ct);
            platforms = ImageManifest.ReadConfig(config.Body);
        }
        if (_cache.Count >= MaxCacheEntries)
            _cache.Clear();
        var found = new RegistryImage(manifest.MediaType, digest, response.Body.Length) { Platforms = platforms };
        var isSmall = platforms.Sum(platform => platform.ToString().Length) <= MaxCachedChars;
        _cache[KeyOf(image, digest)] = new(manifest with { Platforms = [] }, isSmall ? found : null);
        return found;
    }

    private async Task<T> WithTimeoutAndErrorsAsync<T>(
        string registry, Func<CancellationToken, Task<T>> run, CancellationToken ct)
    {
        using var deadline = new Deadline(TotalTimeout, time, ct);
        try
        {
            return await run(deadline.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw new RegistryException(0, $"the registry {registry} did not respond in time", e);
        }
        catch (HttpRequestException e)
        {
            throw new RegistryException(
                0, $"the request to the registry {registry} failed: {e.GetBaseException().Message}", e);
        }
        catch (Exception e) when (e is JsonException or IOException or InvalidOperationException)
        {
            throw new RegistryException(0, $"the registry {registry} sent an invalid response: {e.Message}", e);
        }
    }

    private static bool IsConnectionFailure(RegistryException failure) =>
        failure.InnerException is HttpRequestException or OperationCanceledException;

    private static string KeyOf(ImageName image, string digest) => $"{image.Registry}/{image.Path}@{digest}";

    private static string DigestOf(ReadOnlyMemory<byte> content, string algorithm)
    {
        var hash = algorithm == "sha512" ? SHA512.HashData(content.Span) : SHA256.HashData(content.Span);
        return $"{algorithm}:{Convert.ToHexStringLower(hash)}";
    }

    internal static SocketsHttpHandler CreateHandler(InsecureRegistries insecure) => new()
    {
        Proxy = new EnvProxy(HttpClient.DefaultProxy),
        ConnectTimeout = DialTimeout,
        MaxAutomaticRedirections = 5,
        PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30),
        SslOptions = new SslClientAuthenticationOptions
        {
            RemoteCertificateValidationCallback = (stream, _, _, errors) => errors == SslPolicyErrors.None
                || (stream is SslStream { TargetHostName: var host } && insecure.Contains(host)),
        },
    };

    private sealed record CacheEntry(ImageManifest Manifest, RegistryImage? Image);
}
