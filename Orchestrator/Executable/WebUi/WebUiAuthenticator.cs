using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.TaskAccess;
using Orchestrator.Manager.Api.WebUi;

namespace Orchestrator.Executable.WebUi;

/// <summary>Authenticates browsers, including local ones. Static files need <see cref="StaticFileCookie"/>.</summary>
/// <remarks>Data needs the bearer token instead, which another site cannot make a browser send.</remarks>
internal sealed class WebUiAuthenticator(ApiContext api, FileEndpoints files) : IAuthenticator
{
    /// <summary>Browsers cannot set a WebSocket's headers, and proxies log URLs: the token is a subprotocol.</summary>
    private const string ProtocolPrefix = "bearer.";

    private static readonly Caller CookieHolder = new("a signed-in browser", AccessRole.WebUiCookie);

    /// <returns>empty when the request has none</returns>
    public static string BearerToken(HttpContext http) =>
        UserAuthentication.BearerToken(http) is { Length: > 0 } token
            ? token
            : Array.Find(
                http.Request.Headers.GetCommaSeparatedValues(HeaderNames.SecWebSocketProtocol),
                name => name.StartsWith(ProtocolPrefix, StringComparison.Ordinal))?[ProtocolPrefix.Length..] ?? "";

    public ValueTask<Caller> AuthenticateAsync(HttpContext http) => http.RequiredPermission()?.Kind switch
    {
        null or FileEndpoints.PublicKind => new(Caller.Anonymous),
        FileEndpoints.Kind => new(StaticFileCookie.IsValid(http, api) ? CookieHolder : Caller.Anonymous),
        // An AccessToken is the web UI's own token. Any other bearer token must be a user's.
        _ when BearerToken(http) is { Length: > 0 } token && AccessToken.TryParse(token) is null =>
            UserAuthentication.AuthenticateAsync(http, api, token),
        _ => new(FromWebUiToken(http)),
    };

    public Task DenyAsync(HttpContext http, Caller caller) => http.RequiredPermission()?.Kind switch
    {
        FileEndpoints.Kind => files.ChallengeAsync(http),
        not null when caller == Caller.Anonymous =>
            UserAuthentication.RejectAsync(http) ?? WebUiTokens.RejectAsync(http, api),
        _ when http.IsFromUser() => ApiAuthenticator.ForbidAsync(http, caller),
        CommandEndpoint.Kind or TaskAccessEndpoints.ExecKind =>
            Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "this token is read-only"),
        _ => Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, "this operation is not available in the web UI"),
    };

    private Caller FromWebUiToken(HttpContext http)
    {
        if (WebUiTokens.Verify(api, BearerToken(http)) is not { } token)
        {
            if (api.Manager is not null && BearerToken(http).Length > 0)
                UserAuthentication.CountFailure(http, api);
            return Caller.Anonymous;
        }
        http.Features.Set(token);
        return WebUiTokens.CallerOf(token, token.IsReadOnly ? AccessRole.WebUiViewer : AccessRole.WebUiEditor)
            .In(NamespacePrefix.Selected(http));
    }
}
