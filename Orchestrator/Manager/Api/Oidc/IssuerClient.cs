using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>Sends requests to one identity provider. They are rare, so connections are not reused.</summary>
internal sealed class IssuerClient(IdentityProvider provider, TimeProvider time)
{
    private const int MaxResponseBytes = 1 << 20;

    private static readonly TimeSpan DiscoveryTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan GrantTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Unencrypted HTTP is allowed only within this host.</summary>
    public static bool IsSecure(Uri url) => url.Scheme == Uri.UriSchemeHttps
        || (url.Scheme == Uri.UriSchemeHttp && url.IsLoopback);

    /// <exception cref="ApiException">502, with the reason</exception>
    public Task<OpenIdConnectConfiguration> DiscoverAsync() => WithTimeoutAsync(DiscoveryTimeout, async (http, ct) =>
    {
        var metadata = OpenIdConnectConfiguration.Create(
            await GetAsync(http, new Uri($"{provider.Issuer.TrimEnd('/')}/.well-known/openid-configuration"), ct));
        if (metadata.Issuer != provider.Issuer)
            throw Failed(
                $"its discovery document names the issuer \"{TokenClaims.Sanitize(metadata.Issuer ?? "")}\", and "
                + "the two must be identical");
        var keys = JsonWebKeySet.Create(await GetAsync(http, Endpoint(metadata.JwksUri, "jwks_uri"), ct));
        foreach (var key in keys.GetSigningKeys())
            metadata.SigningKeys.Add(key);
        return metadata.SigningKeys.Count > 0 ? metadata : throw Failed("it publishes no usable signing key");
    }, CancellationToken.None);

    /// <param name="repeatsClientId">send the id even with Basic auth; Okta rejects it as a second credential</param>
    /// <returns>the members of the response, which may be an OAuth error</returns>
    public Task<Dictionary<string, string>> PostAsync(
        OpenIdConnectConfiguration metadata, Uri endpoint, Dictionary<string, string> fields, bool repeatsClientId,
        CancellationToken aborted) =>
        WithTimeoutAsync(GrantTimeout, async (http, ct) =>
        {
            var form = new Dictionary<string, string>(fields);
            var methods = metadata.TokenEndpointAuthMethodsSupported;
            if (provider.ClientSecret.Length > 0 && methods.Contains("client_secret_post")
                && !methods.Contains("client_secret_basic"))
                form["client_secret"] = provider.ClientSecret;
            else if (provider.ClientSecret.Length > 0)
                http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(
                    Encoding.UTF8.GetBytes(
                        $"{Uri.EscapeDataString(provider.Audience)}:{Uri.EscapeDataString(provider.ClientSecret)}")));
            if (repeatsClientId || http.DefaultRequestHeaders.Authorization is null)
                form["client_id"] = provider.Audience;
            using var content = new FormUrlEncodedContent(form);
            using var response = await http.PostAsync(endpoint, content, ct);
            if (response.StatusCode is >= HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests)
                throw Failed($"{endpoint} responded with HTTP {(int)response.StatusCode}");
            using var json = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(ct));
            return json.RootElement.EnumerateObject().Where(member => member.Value.ValueKind != JsonValueKind.Null)
                .ToDictionary(member => member.Name, member => member.Value.ToString(), StringComparer.Ordinal);
        }, aborted);

    /// <param name="name">the field's name in the discovery document</param>
    public Uri Endpoint(string? text, string name)
    {
        if (string.IsNullOrEmpty(text))
            throw Failed($"it offers no {name}");
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && IsSecure(url)
            && (url.Scheme == Uri.UriSchemeHttps || new Uri(provider.Issuer).IsLoopback))
            return url;
        throw Failed($"its {name} is not an https URL");
    }

    public ApiException Failed(string reason) => new(
        StatusCodes.Status502BadGateway, $"identity provider {provider.Name} ({provider.Issuer}): {reason}");

    private async Task<string> GetAsync(HttpClient http, Uri url, CancellationToken ct)
    {
        using var response = await http.GetAsync(url, ct);
        return response.IsSuccessStatusCode
            ? await response.Content.ReadAsStringAsync(ct)
            : throw Failed($"{url} responded with HTTP {(int)response.StatusCode}");
    }

    private async Task<T> WithTimeoutAsync<T>(
        TimeSpan limit, Func<HttpClient, CancellationToken, Task<T>> work, CancellationToken aborted)
    {
        using var stop = new Deadline(limit, time, aborted);
        var handler = ExternalHttp.CreateHandler(provider.Issuer, provider.CaCertificate);
        using var http = new HttpClient(handler) { MaxResponseContentBufferSize = MaxResponseBytes };
        http.DefaultRequestHeaders.Accept.ParseAdd("application/json");
        http.DefaultRequestHeaders.UserAgent.ParseAdd("swarmnet");
        try
        {
            return await work(http, stop.Token);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            throw Failed($"no response within {limit.TotalSeconds:0} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw Failed(e.GetBaseException().Message);
        }
        catch (Exception e) when (e is JsonException or ArgumentException or InvalidOperationException)
        {
            throw Failed("its response is not the JSON that OpenID Connect specifies");
        }
    }
}
