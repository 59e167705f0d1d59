using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Images;

internal sealed record RegistryResponse(ReadOnlyMemory<byte> Body, string? Type);

/// <summary>A series of requests to one registry. After an authentication challenge, a request is retried.</summary>
internal sealed class RegistrySession(
    HttpMessageInvoker http, InsecureRegistries insecure, string registry, RegistryCredentials? credentials)
{
    private const string DockerHubHost = "registry-1.docker.io";

    /// <summary>In bytes, for a manifest, config or token. It is Docker's limit for manifests.</summary>
    private const int MaxBody = 4 * 1024 * 1024;

    private const int MaxReasonLength = 300;

    /// <summary>Some registries refuse clients that do not identify themselves.</summary>
    private static readonly ProductInfoHeaderValue UserAgent =
        new("swarmnet", typeof(RegistrySession).Assembly.GetName().Version?.ToString(3));

    /// <summary>The URL of <c>/v2/</c>; null until the first request has decided between HTTPS and HTTP.</summary>
    private Uri? _base;

    private AuthenticationHeaderValue? _authorization = credentials?.RegistryToken is { Length: > 0 } token
        ? new AuthenticationHeaderValue("Bearer", token)
        : null;

    private AuthenticationHeaderValue? BasicAuthorization =>
        string.IsNullOrEmpty(credentials?.User) ? null : new("Basic", credentials.Basic);

    /// <param name="path">below <c>/v2/</c></param>
    public Task<RegistryResponse> GetAsync(string path, ImmutableArray<string> types, CancellationToken ct) =>
        RequestAsync(HttpMethod.Get, path, types, async response => response.IsSuccessStatusCode
            ? new RegistryResponse(await ReadAsync(response, ct), response.Content.Headers.ContentType?.MediaType)
            : throw await ReadErrorAsync(response, ct), ct);

    /// <returns>the manifest's descriptor; null if a GET is needed to get it, or to get the error message</returns>
    public Task<RegistryImage?> HeadAsync(string path, CancellationToken ct) =>
        RequestAsync(HttpMethod.Head, path, ImageManifest.ManifestMediaTypes, async response =>
        {
            if (response.StatusCode == HttpStatusCode.Unauthorized)
                throw await ReadErrorAsync(response, ct);
            var digest = response.Headers.TryGetValues("Docker-Content-Digest", out var values) ? values.First() : "";
            var content = response.Content.Headers;
            return response.IsSuccessStatusCode && ImageName.IsDigest(digest)
                ? new RegistryImage(content.ContentType?.MediaType ?? "", digest, content.ContentLength ?? 0)
                : null;
        }, ct);

    private async Task<T> RequestAsync<T>(
        HttpMethod method, string path, ImmutableArray<string> types, Func<HttpResponseMessage, Task<T>> read,
        CancellationToken ct)
    {
        for (var mayRetry = true; ; mayRetry = false)
        {
            using var response = await SendAsync(method, path, types, ct);
            var isChallenged = mayRetry && response.StatusCode == HttpStatusCode.Unauthorized;
            var authorization = isChallenged ? await AuthorizationForAsync(response, ct) : null;
            if (authorization is null)
                return await read(response);
            _authorization = authorization;
        }
    }

    /// <returns>null if the challenge is not supported, or is Basic and there is no user</returns>
    private async Task<AuthenticationHeaderValue?> AuthorizationForAsync(
        HttpResponseMessage response, CancellationToken ct) => Challenge.Read(response.Headers.WwwAuthenticate) switch
    {
        null => null,
        { Realm: { } tokenServer } bearer => new("Bearer", await TokenAsync(bearer, tokenServer, ct)),
        _ => BasicAuthorization,
    };

    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, ImmutableArray<string> types, CancellationToken ct)
    {
        var host = registry == ImageName.DockerHub ? DockerHubHost : registry;
        if (_base is null)
        {
            var address = new Uri($"https://{host}/v2/");
            try
            {
                var response = await http.SendAsync(Request(method, new Uri(address, path), types), ct);
                _base = address;
                return response;
            }
            catch (HttpRequestException e) when (insecure.Contains(address.Host)
                && e.HttpRequestError is HttpRequestError.SecureConnectionError or HttpRequestError.ConnectionError)
            {
                // An insecure registry may serve plain HTTP only.
                _base = new Uri($"http://{host}/v2/");
            }
        }
        return await http.SendAsync(Request(method, new Uri(_base, path), types), ct);
    }

    private HttpRequestMessage Request(HttpMethod method, Uri address, ImmutableArray<string> types)
    {
        var request = new HttpRequestMessage(method, address);
        foreach (var type in types)
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue(type));
        request.Headers.Authorization = _authorization;
        request.Headers.UserAgent.Add(UserAgent);
        return request;
    }

    private async Task<string> TokenAsync(Challenge challenge, Uri realm, CancellationToken ct)
    {
        if (realm.Scheme != Uri.UriSchemeHttps && !insecure.Contains(realm.Host))
            throw new RegistryException(0, $"the registry {registry} uses {realm.GetLeftPart(UriPartial.Path)} as its "
                + "token server: credentials are not sent without TLS");
        if (realm.IsLoopback && !_base!.IsLoopback)
            throw new RegistryException(0, $"the registry {registry} names a token server on this host, which is not "
                + "allowed for a registry on another host");
        using var request = TokenRequest(challenge, realm);
        request.Headers.UserAgent.Add(UserAgent);
        using var response = await http.SendAsync(request, ct);
        if (!response.IsSuccessStatusCode)
            throw await ReadErrorAsync(response, ct);
        using var json = JsonDocument.Parse(await ReadAsync(response, ct));
        foreach (var name in (string[])["token", "access_token"])
            if (json.RootElement.TryGetProperty(name, out var token) && token.GetString() is { Length: > 0 } text)
                return text;
        throw new JsonException("the token response contains no token");
    }

    private HttpRequestMessage TokenRequest(Challenge challenge, Uri realm)
    {
        var fields = new List<KeyValuePair<string, string>>();
        if (challenge.Service.Length > 0)
            fields.Add(new("service", challenge.Service));
        if (challenge.Scope.Length > 0)
            fields.Add(new("scope", challenge.Scope));
        if (credentials?.IdentityToken is { Length: > 0 } identity)
        {
            fields.Add(new("grant_type", "refresh_token"));
            fields.Add(new("refresh_token", identity));
            fields.Add(new("client_id", "swarmnet"));
            return new HttpRequestMessage(HttpMethod.Post, realm) { Content = new FormUrlEncodedContent(fields) };
        }
        var query = string.Join('&', fields.Select(pair => $"{pair.Key}={Uri.EscapeDataString(pair.Value)}"));
        var request = new HttpRequestMessage(
            HttpMethod.Get, new UriBuilder(realm) { Query = $"{realm.Query.TrimStart('?')}&{query}".Trim('&') }.Uri);
        request.Headers.Authorization = BasicAuthorization;
        return request;
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(HttpResponseMessage response, CancellationToken ct)
    {
        await using var stream = await response.Content.ReadAsStreamAsync(ct);
        using var body = new MemoryStream();
        var buffer = new byte[16 * 1024];
        int count;
        while ((count = await stream.ReadAsync(buffer, ct)) > 0)
        {
            if (body.Length + count > MaxBody)
                throw new IOException($"the response is larger than {MaxBody >> 20} MiB");
            body.Write(buffer, 0, count);
        }
        return body.GetBuffer().AsMemory(0, (int)body.Length);
    }

    private async Task<RegistryException> ReadErrorAsync(HttpResponseMessage response, CancellationToken ct)
    {
        var status = (int)response.StatusCode;
        var reason = status switch
        {
            401 when credentials is null or { IsEmpty: true } => "authentication required",
            401 => "invalid credentials, or no access to this repository",
            429 => "too many requests",
            _ => ReasonOf(await ReadAsync(response, ct)) ?? $"HTTP status {status}",
        };
        return new RegistryException(status, $"the registry {registry} refused the request: {reason}");
    }

    /// <summary><c>{"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}</c></summary>
    private static string? ReasonOf(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            var text = json.RootElement.GetProperty("errors")[0].GetProperty("message").GetString() ?? "";
            var sanitized = SanitizedText.ReplaceControls(text, ' ', MaxReasonLength);
            return sanitized.Length == 0 ? null : sanitized;
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException
            or IndexOutOfRangeException)
        {
            return null;
        }
    }
}
