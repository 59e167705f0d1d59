using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>The code (with PKCE), device and refresh flows. Stateless, so any manager can serve any step.</summary>
internal sealed class SignInFlows(IdentityProvider provider, OpenIdConnectConfiguration metadata, TimeProvider time)
{
    private const string OfflineScope = "offline_access";
    private const int DefaultIntervalSeconds = 5;
    private const int MaxIntervalSeconds = 60;

    private static readonly string[] DefaultScopes = ["profile", "email", "groups"];

    private readonly IssuerClient _issuer = new(provider, time);

    /// <summary>Google has the parameter <c>access_type</c> instead of the scope <c>offline_access</c>.</summary>
    private bool IsGoogle => metadata.Issuer == "https://accounts.google.com";

    /// <summary>Detected by a discovery document field, because each national cloud has its own host.</summary>
    private bool IsEntraId => metadata.AdditionalData.ContainsKey("cloud_instance_name")
        || provider.Issuer.StartsWith("https://login.microsoftonline.com/", StringComparison.Ordinal);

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
                // OpenID Connect Core, section 11 requires consent for offline access. Entra ID does not, and would
                // require an administrator's approval at every login.
                ["prompt"] = RequestsOfflineAccess(offline) && !IsEntraId ? "consent" : null,
                ["access_type"] = RequestsOfflineAccess(offline) && IsGoogle ? "offline" : null,
            });
        return new SignInStartDto { Url = url, State = state, Verifier = verifier };
    }

    public async Task<SignInStartDto> StartWithDeviceCodeAsync(bool offline, IdSource ids, CancellationToken ct)
    {
        var endpoint = _issuer.Endpoint(metadata.DeviceAuthorizationEndpoint, "device_authorization_endpoint");
        var form = new Dictionary<string, string> { ["scope"] = string.Join(' ', Scopes(offline)) };
        // Authentik, Entra ID and Google read the client from the form of this request.
        var response = await _issuer.PostAsync(metadata, endpoint, form, repeatsClientId: true, ct);
        string? verifier = null;
        // Keycloak can require PKCE here. RFC 8628 has none, so other providers may refuse a verifier.
        if (response.GetValueOrDefault("error_description", "").Contains("code_challenge", StringComparison.Ordinal))
        {
            verifier = ids.Next() + ids.Next();
            (form["code_challenge"], form["code_challenge_method"]) = (Digest(verifier), "S256");
            response = await _issuer.PostAsync(metadata, endpoint, form, repeatsClientId: true, ct);
        }
        else if (response.GetValueOrDefault("error") == "invalid_request" && provider.ClientSecret.Length > 0)
        {
            // Okta rejects the client ID in the form as a second credential beside Basic authentication.
            var retried = await _issuer.PostAsync(metadata, endpoint, form, repeatsClientId: false, ct);
            if (retried.GetValueOrDefault("error") != "invalid_request")
                response = retried;
        }
        var url = response.GetValueOrDefault("verification_uri_complete")
            ?? response.GetValueOrDefault("verification_uri") ?? response.GetValueOrDefault("verification_url");
        var interval = response.GetValueOrDefault("interval");
        return new SignInStartDto
        {
            DeviceCode = Require(response, "device_code"),
            Verifier = verifier,
            UserCode = TokenClaims.Sanitize(Require(response, "user_code")),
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
        var form = FormOf(grant);
        if (grant is { Verifier: { } verifier, RefreshToken: null })
            form["code_verifier"] = verifier;
        var response = await _issuer.PostAsync(
            metadata, _issuer.Endpoint(metadata.TokenEndpoint, "token_endpoint"), form, repeatsClientId: false, ct);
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
        { Code: { } code, Verifier: not null, RedirectUri: { } uri, DeviceCode: null, RefreshToken: null } =>
            new() { ["grant_type"] = "authorization_code", ["code"] = code, ["redirect_uri"] = uri },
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

    /// <summary>Offline access yields a refresh token. Configured scopes override what the provider offers.</summary>
    private bool RequestsOfflineAccess(bool offline)
    {
        var isOffered = metadata.ScopesSupported.Contains(OfflineScope);
        var isEnabled = provider.Scopes.IsEmpty
            ? IsGoogle || isOffered
            : provider.Scopes.Contains(OfflineScope) || (provider.AddsOfflineScope && isOffered);
        return offline && isEnabled;
    }

    private string[] Scopes(bool offline)
    {
        var chosen = provider.Scopes.IsEmpty ? DefaultScopes.Intersect(metadata.ScopesSupported) : provider.Scopes;
        string[] online = ["openid", .. chosen.Except(["openid", OfflineScope])];
        return RequestsOfflineAccess(offline) && !IsGoogle ? [.. online, OfflineScope] : online;
    }

    private string Require(Dictionary<string, string> response, string member)
    {
        if (response.GetValueOrDefault("error") is not { } error)
            return response.GetValueOrDefault(member) ?? throw _issuer.Failed($"its response has no {member}");
        var reason = TokenClaims.Sanitize($"{error} {response.GetValueOrDefault("error_description")}".TrimEnd());
        if (reason.Contains("Offline tokens not allowed", StringComparison.Ordinal))
            reason += "; grant the user Keycloak's role offline_access, or stop requesting it with 'swarmnet "
                + $"identity-provider update {provider.Name} --scope {string.Join(" --scope ", Scopes(false))}'";
        throw error is "invalid_grant" or "access_denied" or "expired_token"
            ? UserAuthentication.Unauthenticated($"identity provider {provider.Name} refused the login: {reason}")
            : _issuer.Failed($"it refused the cluster's client: {reason}");
    }
}
