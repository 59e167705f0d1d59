using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.WebUi;

/// <summary>Checks web UI tokens against this manager's state, which also works after a loss of quorum.</summary>
internal static class WebUiTokens
{
    /// <returns>null unless the text is a valid token, including its secret</returns>
    public static WebUiToken? Verify(ApiContext api, string text) =>
        AccessToken.TryParse(text) is { } given && Find(api, given.Id) is { } token && given.Matches(token.Digest)
            ? token
            : null;

    /// <returns>null when the token has expired or was revoked, or this node is not a manager</returns>
    public static WebUiToken? Find(ApiContext api, string id) => api.Manager is { } manager
        && manager.Store.Current.WebUiTokens.TryGetValue(id, out var token)
        && token.ExpiresAt > manager.Time.GetUtcNow()
        ? token
        : null;

    public static Caller CallerOf(WebUiToken token, AccessRole role)
    {
        var name = $"web UI token {token.Id}";
        return new(name, role) { TokenAuthor = token.Creator.Length == 0 ? name : $"{token.Creator} ({name})" };
    }

    public static Task RejectAsync(HttpContext http, ApiContext api) => api.Manager is null
        ? Respond.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable,
            "this host is not currently a manager: open the web UI on a manager")
        : Respond.ErrorAsync(http, StatusCodes.Status401Unauthorized,
            "the web UI token has expired or was revoked: run swarmnet ui on a manager");
}
