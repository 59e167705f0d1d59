using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Orchestrator.Contracts;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>
/// The authorization code flow with PKCE, the device flow, and refresh. The client holds all state, so any manager can
/// serve any step.
/// </summary>
internal sealed class SignInFlows(IdentityProvider provider, OpenIdConnectConfiguration metadata, TimeProvider time)
{
    private const string OfflineScope = "offline_access";
    private const int DefaultIntervalSeconds = 5;
    private const int MaxIntervalSeconds = 60;

    private static readonly string[] UsualScopes = ["profile", "email", "groups"];

    private readonly IssuerClient _issuer = new(provider, time);

    /// <param name="redirectUri">the provider checks it against the client's registration</param>
    public SignInStartDto StartWithRedirect(string redirectUri, bool offline, IdSource ids)
    {
        var (state, verifier, scopes) = (ids.Next(), ids.Next() + ids.Next(), Scopes(offline));
        var url = QueryHelpers.AddQueryString(
            _issuer.Endpoint(metadata.AuthorizationEndpoint, "authorization_endpoint").AbsoluteUri,
            new Dictionary<string, string?>
            {
                ["response_type"] = "code", ["client_id"] = provider.Audience, ["redirect_uri"] = redirectUri,
                ["scope"] = string.Join(' ', scopes), ["state"] = state, ["nonce"] = NonceOf(verifier),
                ["code_challenge"] = Digest(verifier), ["code_challenge_method"] = "S256",
                ["prompt"] = scopes.Contains(OfflineScope) ? "consent" : null, // required by OpenID Connect Core, 11
            });
        return new SignInStartDto { Url = url, State = state, Verifier = verifier };
    }

    public async Task<SignInStartDto> StartWithDeviceCodeAsync(bool offline, CancellationToken ct)
    {
        var response = await _issuer.PostAsync(
            metadata, _issuer.Endpoint(metadata.DeviceAuthorizationEndpoint, "device_authorization_endpoint"),
            new() { ["scope"] = string.Join(' ', Scopes(offline)) }, ct);
        var url = response.GetValueOrDefault("verification_uri_complete")
            ?? response.GetValueOrDefault("verification_uri") ?? response.GetValueOrDefault("verification_url");
        var interval = response.GetValueOrDefault("interval");
        return new SignInStartDto
        {
            DeviceCode = Require(response, "device_code"),
            UserCode = TokenClaims.Clean(Require(response, "user_code")),
            Url = _issuer.Endpoint(url, "verification_uri").AbsoluteUri,
            IntervalSeconds = int.TryParse(interval, CultureInfo.InvariantCulture, out var given)
                ? Math.Clamp(given, 1, MaxIntervalSeconds)
                : DefaultIntervalSeconds,
        };
    }

    public async Task<SignInResultDto> RedeemAsync(SignInGrantDto grant, CancellationToken ct)
    {
        // A code that another provider has issued must not be sent to this one (RFC 9207).
        if (grant.Issuer is not null && grant.Issuer != provider.Issuer)
            throw UserAuthentication.Unauthenticated($"the redirect did not come from {provider.Issuer}");
        var response = await _issuer.PostAsync(
            metadata, _issuer.Endpoint(metadata.TokenEndpoint, "token_endpoint"), FormOf(grant), ct);
        switch (response.GetValueOrDefault("error"))
        {
            case "authorization_pending":
                return new SignInResultDto { Pending = true };
            case "slow_down":
                throw new ApiException(StatusCodes.Status429TooManyRequests, "the identity provider asks to slow down");
            case null when grant.RefreshToken is not null && !response.ContainsKey("id_token"):
                throw UserAuthentication.Unauthenticated($"identity provider {provider.Name} does not renew ID tokens");
        }
        var token = Require(response, "id_token");
        var claims = await OidcTokens.ValidateAsync(provider, token, time, ct)
            ?? throw _issuer.Failed("its ID token is not signed by one of its published keys with RSA or ECDSA");
        if (grant.Code is not null && !claims.Values("nonce").Contains(NonceOf(grant.Verifier!)))
            throw UserAuthentication.Unauthenticated("the ID token belongs to another login");
        return new SignInResultDto
        {
            Token = token, RefreshToken = response.GetValueOrDefault("refresh_token"),
            User = claims.PrincipalFor(provider)!.Name,
            Seconds = Math.Max(0, (long)(claims.ExpiresAt - time.GetUtcNow()).TotalSeconds),
        };
    }

    private static Dictionary<string, string> FormOf(SignInGrantDto grant) => grant switch
    {
        { Code: { } code, Verifier: { } verifier, RedirectUri: { } uri, DeviceCode: null, RefreshToken: null } => new()
        {
            ["grant_type"] = "authorization_code", ["code"] = code, ["code_verifier"] = verifier,
            ["redirect_uri"] = uri,
        },
        { DeviceCode: { } code, Code: null, RefreshToken: null } =>
            new() { ["grant_type"] = "urn:ietf:params:oauth:grant-type:device_code", ["device_code"] = code },
        { RefreshToken: { } token, Code: null, DeviceCode: null } =>
            new() { ["grant_type"] = "refresh_token", ["refresh_token"] = token },
        _ => throw ApiException.Bad("expected either Code with Verifier and RedirectUri, DeviceCode, or RefreshToken"),
    };

    /// <summary>Binds the ID token to this login even if the provider ignores PKCE.</summary>
    private static string NonceOf(string verifier) => Digest($"nonce {verifier}");

    private static string Digest(string text) =>
        Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    private string[] Scopes(bool offline) =>
    [
        .. (provider.Scopes.IsEmpty ? UsualScopes.Intersect(metadata.ScopesSupported) : provider.Scopes)
            .Concat(offline && metadata.ScopesSupported.Contains(OfflineScope) ? [OfflineScope] : [])
            .Prepend("openid").Distinct(),
    ];

    private string Require(Dictionary<string, string> response, string member)
    {
        if (response.GetValueOrDefault("error") is not { } error)
            return response.GetValueOrDefault(member) ?? throw _issuer.Failed($"its response has no {member}");
        var reason = TokenClaims.Clean($"{error} {response.GetValueOrDefault("error_description")}".TrimEnd());
        throw error is "invalid_grant" or "access_denied" or "expired_token"
            ? UserAuthentication.Unauthenticated($"identity provider {provider.Name} refused the login: {reason}")
            : _issuer.Failed($"it refused the cluster's client: {reason}");
    }
}
