using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Orchestrator.Api;
using Orchestrator.Api.Http;
using Orchestrator.Api.Tasks;
using Orchestrator.Api.Tokens;
using Orchestrator.Security.Access;

namespace Orchestrator.WebUi;

/// <summary>
/// Authenticates browsers, including those on this host. Data needs the bearer token, which another site cannot make a
/// browser send. Static files need <see cref="FileCookie"/> instead.
/// </summary>
internal sealed class WebUiAuthenticator(ApiContext api, FileEndpoints files) : IAuthenticator
{
    private const string Scheme = "Bearer ";

    /// <summary>Browsers cannot set a WebSocket's headers, and proxies log URLs: the token is a subprotocol.</summary>
    private const string ProtocolPrefix = "bearer.";

    /// <returns>empty when the request has none</returns>
    public static string BearerToken(HttpContext http) =>
        http.Request.Headers.Authorization.ToString() is var text && text.StartsWith(Scheme, StringComparison.Ordinal)
            ? text[Scheme.Length..]
            : Array.Find(
                http.Request.Headers.GetCommaSeparatedValues(HeaderNames.SecWebSocketProtocol),
                name => name.StartsWith(ProtocolPrefix, StringComparison.Ordinal))?[ProtocolPrefix.Length..] ?? "";

    public ValueTask<Caller> AuthenticateAsync(HttpContext http) => new(http.RequiredPermission()?.Kind switch
    {
        null or FileEndpoints.PublicKind => Caller.Anonymous,
        FileEndpoints.Kind => FromCookie(http),
        _ => FromBearerToken(http),
    });

    public Task DenyAsync(HttpContext http, Caller caller) => http.RequiredPermission()?.Kind switch
    {
        FileEndpoints.Kind => files.ChallengeAsync(http),
        not null when caller == Caller.Anonymous => WebUiTokens.RejectAsync(http, api),
        CommandEndpoint.Kind or TaskAccessEndpoints.ExecKind =>
            Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "this token is read-only"),
        _ => Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "this operation is not available in the web UI"),
    };

    private Caller FromCookie(HttpContext http) =>
        FileCookie.Verify(http, api) is { } token
            ? WebUiTokens.CallerOf(token, AccessRole.WebUiCookie)
            : Caller.Anonymous;

    private Caller FromBearerToken(HttpContext http)
    {
        if (WebUiTokens.Verify(api, BearerToken(http)) is not { } token)
            return Caller.Anonymous;
        http.Features.Set(token);
        return WebUiTokens.CallerOf(token, token.LooksOnly ? AccessRole.WebUiViewer : AccessRole.WebUiEditor);
    }
}
