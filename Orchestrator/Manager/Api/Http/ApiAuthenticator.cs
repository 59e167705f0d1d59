using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.WebUi;

namespace Orchestrator.Manager.Api.Http;

/// <summary>
/// Authenticates callers of the API socket and loopback TCP. Being able to connect makes a caller an administrator.
/// A CLI command that the web UI runs sends the UI's token, which reduces its permissions.
/// </summary>
internal sealed class ApiAuthenticator(ApiContext context) : IAuthenticator
{
    /// <summary>Not <c>Authorization</c>, which a proxy in front of the API may use for its own credentials.</summary>
    public const string TokenHeader = "X-Swarmnet-Web-Ui-Token";

    /// <summary>Distinguishes a missing permission from a handler's own 403, such as a registry's.</summary>
    public const string DeniedHeader = "X-Swarmnet-Denied";

    private static readonly Caller ReadOnlyTask = new("a read-only socket", AccessRole.ReadOnlySocket);
    private static readonly Caller InspectTask = new("a read-only socket", AccessRole.InspectSocket);

    public ValueTask<Caller> AuthenticateAsync(HttpContext http)
    {
        if (RawConnection.KindOf(http) is (ApiSocketKind.ReadOnlyTask or ApiSocketKind.InspectTask) and var kind)
            return NamespacePrefix.Selected(http) is null
                ? new(kind == ApiSocketKind.InspectTask ? InspectTask : ReadOnlyTask)
                : throw ApiException.Forbidden("a read-only socket cannot select a namespace");
        var selected = NamespacePrefix.Selected(http);
        if (!http.Request.Headers.TryGetValue(TokenHeader, out var text))
            return new(Caller.Local.In(selected));
        if (AccessToken.TryParse(text.ToString()) is null) // not a web UI token, so treat it as a user's credential
            return UserAuthentication.AuthenticateAsync(http, context, text.ToString());
        return new(WebUiTokens.Verify(context, text.ToString()) is { } token
            ? WebUiTokens.CallerOf(token, token.IsReadOnly ? AccessRole.WebUiViewer : AccessRole.WebUiCommand)
                .In(selected)
            : Caller.Anonymous);
    }

    public Task DenyAsync(HttpContext http, Caller caller) => caller == Caller.Anonymous
        ? UserAuthentication.RejectAsync(http) ?? WebUiTokens.RejectAsync(http, context)
        : ForbidAsync(http, caller);

    public static Task ForbidAsync(HttpContext http, Caller caller)
    {
        http.Response.Headers[DeniedHeader] = "true";
        return Respond.ErrorAsync(http, StatusCodes.Status403Forbidden, http.RequiredPermission() is { } permission
            ? caller.DenialMessage(permission) + EngineHint(http, permission) + InspectSocket.HintFor(http)
            : "this route declares no permission");
    }

    /// <summary><c>docker inspect</c> tries the engine's objects first, and continues only on this text.</summary>
    private static string EngineHint(HttpContext http, Permission permission) =>
        http.IsFromUser() && permission is { Verb: Verb.Read, Kind: "engine" or "engine-host" }
            ? ": commands for containers, images and engine volumes are not supported with your roles; use "
                + "docker service, or swarmnet exec and swarmnet volume"
            : "";
}
