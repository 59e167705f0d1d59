using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.Api;
using Orchestrator.Api.Tokens;
using Orchestrator.Model;

namespace Orchestrator.WebUi;

/// <summary>
/// The credential for static files, which browsers request without a bearer token. Browsers send a cookie to every port
/// of a host, so it neither reveals the token nor gives access to data.
/// </summary>
internal static class FileCookie
{
    private const string Name = "swarmnet-page";

    public static void Set(HttpContext http, PageToken token, string basePath) =>
        http.Response.Cookies.Append(Name, $"{token.Id}.{KeyOf(token)}", new CookieOptions
        {
            HttpOnly = true,
            SameSite = SameSiteMode.Strict,
            Secure = http.Request.IsHttps,
            Expires = token.ExpiresAt,
            Path = basePath,
        });

    /// <returns>the valid token that the request's cookie was derived from, or null</returns>
    public static PageToken? Verify(HttpContext http, ApiContext api) =>
        http.Request.Cookies[Name]?.Split('.') is [var id, var key] && WebUiTokens.Find(api, id) is { } token
        && CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(KeyOf(token)))
            ? token
            : null;

    private static string KeyOf(PageToken token) =>
        Convert.ToHexStringLower(SHA256.HashData([.. "files"u8, .. token.Digest.Span]));
}
