using System.Buffers.Text;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>Accepts the tokens of identity providers as bearer tokens.</summary>
internal static class OidcTokens
{
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(1);

    /// <summary>Asymmetric only: with HS256, a public key or the client secret could sign tokens.</summary>
    private static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    /// <returns>null unless a trusted issuer has signed the token</returns>
    /// <exception cref="ApiException">a genuine token gives no access, or its issuer is unavailable</exception>
    public static async ValueTask<CredentialCheck?> CreateCheckAsync(
        ManagerContext manager, string token, CancellationToken ct)
    {
        if (Select(manager.Store.Current, token) is not { } provider
            || await ValidateAsync(provider, token, manager.Time, ct) is not { } claims)
            return null;
        // Repeated while the request runs: access ends when the token expires, or the provider is removed or replaced.
        return (state, now) => now - ClockSkew < claims.ExpiresAt
            && state.All(StoredKinds.IdentityProviders).GetValueOrDefault(provider.Name) is { } current
            && current.UniqueName == provider.UniqueName && current.CaCertificate == provider.CaCertificate
                ? claims.PrincipalFor(current)
                : null;
    }

    /// <inheritdoc cref="CreateCheckAsync"/>
    public static async Task<TokenClaims?> ValidateAsync(
        IdentityProvider provider, string token, TimeProvider time, CancellationToken ct)
    {
        var cache = IssuerCache.Of(provider, time);
        var keys = (await cache.GetAsync().WaitAsync(ct)).SigningKeys;
        var result = await VerifyAsync(provider, token, keys, checksClaims: true);
        // For an unknown key, the library reports a claim error instead of the signature error. So after any failure,
        // the signature is checked on its own. If no cached key has signed the token, the keys may have been rotated.
        if (!result.IsValid && !await IsSignedAsync())
        {
            keys = (await cache.GetAsync(needsNewKeys: true).WaitAsync(ct)).SigningKeys;
            if (!await IsSignedAsync())
                return null;
            result = await VerifyAsync(provider, token, keys, checksClaims: true);
        }
        if (result is { IsValid: true, SecurityToken: JsonWebToken valid })
            return ClaimsOf(valid, provider);
        if (Explain(result.Exception, provider) is { } reason)
            throw UserAuthentication.Unauthenticated(reason);
        return null;

        async Task<bool> IsSignedAsync() => (await VerifyAsync(provider, token, keys, checksClaims: false)).IsValid;
    }

    private static TokenClaims ClaimsOf(JsonWebToken valid, IdentityProvider provider)
    {
        // Some providers list other clients in the audience of a token, whose holder could then use it here.
        if (provider.SignIn && valid.Azp.Length > 0 && valid.Azp != provider.Audience)
            throw UserAuthentication.Unauthenticated("the token was issued to another client of the identity provider");
        using var payload = JsonDocument.Parse(Base64Url.DecodeFromChars(valid.EncodedPayload));
        var claims = new TokenClaims(payload.RootElement.Clone(), new DateTimeOffset(valid.ValidTo, TimeSpan.Zero));
        if (claims.PrincipalFor(provider) is null)
            throw ApiException.Forbidden(claims.RejectionFor(provider));
        return claims;
    }

    /// <summary>Reads the unverified token only to choose among the stored providers.</summary>
    private static IdentityProvider? Select(StateSnapshot state, string token)
    {
        var providers = state.All(StoredKinds.IdentityProviders);
        if (providers.Count == 0)
            return null;
        try
        {
            var unverified = new JsonWebToken(token);
            return providers.Values.Where(stored => stored.Issuer == unverified.Issuer)
                .OrderBy(stored => !unverified.Audiences.Contains(stored.Audience, StringComparer.Ordinal))
                .ThenBy(stored => stored.Name, StringComparer.Ordinal).FirstOrDefault();
        }
        catch (Exception e) when (e is ArgumentException or SecurityTokenException or FormatException or JsonException)
        {
            return null;
        }
    }

    private static Task<TokenValidationResult> VerifyAsync(
        IdentityProvider provider, string token, IEnumerable<SecurityKey> keys, bool checksClaims) =>
        new JsonWebTokenHandler().ValidateTokenAsync(token, new TokenValidationParameters
        {
            ValidIssuer = provider.Issuer,
            ValidAudience = provider.Audience,
#pragma warning disable CA5404 // a pass without these checks never grants access
            ValidateAudience = checksClaims,
            ValidateLifetime = checksClaims,
            RequireExpirationTime = checksClaims,
#pragma warning restore CA5404
            IgnoreTrailingSlashWhenValidatingAudience = false,
            IssuerSigningKeys = keys,
            ValidAlgorithms = Algorithms,
            RequireSignedTokens = true,
            ClockSkew = ClockSkew,
        });

    /// <returns>null for a token that may be forged, which counts as a failed login</returns>
    private static string? Explain(Exception? error, IdentityProvider provider) => error switch
    {
        SecurityTokenExpiredException e => $"the token expired at {e.Expires:u}",
        SecurityTokenNotYetValidException e => $"the token is not valid before {e.NotBefore:u}: check the clocks",
        SecurityTokenNoExpirationException => "the token has no expiry",
        SecurityTokenInvalidAudienceException =>
            $"the token is for another audience: identity provider {provider.Name} requires {provider.Audience}",
        _ => null,
    };
}
