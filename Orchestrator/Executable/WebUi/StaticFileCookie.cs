using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.WebUi;

namespace Orchestrator.Executable.WebUi;

/// <summary>Authenticates requests for static files, which carry no bearer token.</summary>
/// <remarks>Browsers send a cookie to every port of a host, so this cookie must not contain a token or grant access to
/// any data.</remarks>
internal static class StaticFileCookie
{
    private const string Name = "swarmnet-page";

    /// <summary>A user's cookie has this prefix and the expiry in Unix seconds, instead of a token ID.</summary>
    private const string UserPrefix = "until-";

    public static void Set(HttpContext http, WebUiToken token, string basePath) =>
        Set(http, token.Id, SignatureOf(token), token.ExpiresAt, basePath);

    /// <summary>For a signed-in user. It cannot be revoked, which is safe: everyone gets the same files.</summary>
    public static void Set(HttpContext http, AccessSettings settings, DateTimeOffset expiresAt, string basePath)
    {
        var id = string.Create(CultureInfo.InvariantCulture, $"{UserPrefix}{expiresAt.ToUnixTimeSeconds()}");
        Set(http, id, SignatureOf(settings, id), expiresAt, basePath);
    }

    public static bool IsValid(HttpContext http, ApiContext api) =>
        http.Request.Cookies[Name]?.Split('.') is [var id, var actual] && ExpectedSignature(api, id) is { } expected
        && CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(actual), Encoding.ASCII.GetBytes(expected));

    private static void Set(HttpContext http, string id, string signature, DateTimeOffset expiresAt, string basePath) =>
        http.Response.Cookies.Append(Name, $"{id}.{signature}", new CookieOptions
        {
            HttpOnly = true,
            SameSite = SameSiteMode.Strict,
            Secure = http.Request.IsHttps,
            Expires = expiresAt,
            Path = basePath,
        });

    private static string? ExpectedSignature(ApiContext api, string id)
    {
        if (!id.StartsWith(UserPrefix, StringComparison.Ordinal))
            return WebUiTokens.Find(api, id) is { } token ? SignatureOf(token) : null;
        return long.TryParse(id.AsSpan(UserPrefix.Length), CultureInfo.InvariantCulture, out var expiry)
            && expiry > api.Time.GetUtcNow().ToUnixTimeSeconds() && api.Manager?.Store.Current.Access is { } settings
            ? SignatureOf(settings, id)
            : null;
    }

    private static string SignatureOf(WebUiToken token) =>
        Convert.ToHexStringLower(SHA256.HashData([.. "files"u8, .. token.Digest.Span]));

    private static string SignatureOf(AccessSettings settings, string id) => Convert.ToHexStringLower(
        HMACSHA256.HashData(settings.SigningKey.Span, Encoding.ASCII.GetBytes($"web UI files {id}")));
}
