using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.WebUi;

/// <summary>Manages the bearer tokens that sign in to the web UI. They belong to no user, and apply to all namespaces.
/// In the API's released names, "page" means the web UI, not pagination.</summary>
internal sealed class WebUiTokenEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/page/tokens";
    private const int MaxTokens = 1000;

    private static readonly TimeSpan DefaultLifetime = TimeSpan.FromHours(12);
    private static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(365);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, "web-ui-token");
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, "web-ui-token");
        routes.MapDelete($"{Path}/{{id}}", RemoveAsync).Requires(Verb.Delete, "web-ui-token");
    }

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var now = manager.Time.GetUtcNow();
        var tokens = manager.Store.Current.WebUiTokens.Values.Where(token => token.ExpiresAt > now)
            .OrderBy(token => token.Meta.CreatedAt).Select(ToDto);
        return Respond.JsonAsync(http, tokens.ToList(), WireJson.Default.IReadOnlyListPageTokenDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, WireJson.Default.PageTokenRequestDto);
        var isReadOnly = request.LooksOnly;
        AccessRole[] roles = isReadOnly ? [AccessRole.WebUiViewer] : [AccessRole.WebUiEditor, AccessRole.WebUiCommand];
        foreach (var role in roles) // prevents privilege escalation: the caller must have each role of the token
            RoleBindings.RequireCallerHas(manager.Caller, new Grant(role, Namespaces.All), "a web UI token has it");
        var lifetime = request.Seconds == 0 ? DefaultLifetime : LifetimeOf(request.Seconds);
        var webUi = context.WebUi ?? throw ApiException.Unavailable(context.WebUiError is { } error
            ? $"{error.TrimEnd('.')}. Free that port or choose another address, and restart the daemon"
            : "the web UI is not served on this host: see --ui-addr");
        var now = manager.Time.GetUtcNow();
        var token = AccessToken.Create(manager.Ids);
        var stored = new WebUiToken
        {
            Id = token.Id,
            Meta = ObjectMeta.New(now),
            Digest = token.Digest(),
            ExpiresAt = now + lifetime,
            IsReadOnly = isReadOnly,
            Creator = RevisionOrigin.CreatorOfToken(manager, request.ClientLogin),
        };
        await manager.CommitAsync(state =>
        {
            WebUiToken[] expired = [.. state.WebUiTokens.Values.Where(old => old.ExpiresAt <= now)];
            return state.WebUiTokens.Count - expired.Length < MaxTokens
                ? [.. expired.Select(Change.Delete), Change.Create(stored)]
                : throw ApiException.Conflict($"the limit of {MaxTokens} web UI tokens is reached: revoke some");
        }, http.RequestAborted);
        var dto = ToDto(stored);
        (dto.Address, dto.Fingerprint) = ($"{webUi.Address}#token={token.Reveal()}", webUi.Fingerprint());
        await Respond.JsonAsync(http, StatusCodes.Status201Created, dto, WireJson.Default.PageTokenDto);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var id = http.RouteText("id");
        await context.RequireManager(http).CommitAndRespondAsync(
            http, state => state.WebUiTokens.TryGetValue(id, out var token)
                ? [Change.Delete(token)]
                : throw ApiException.Missing($"web UI token {id} not found"),
            StatusCodes.Status204NoContent);
    }

    private static TimeSpan LifetimeOf(long seconds) => seconds > 0 && seconds <= MaxLifetime.TotalSeconds
        ? TimeSpan.FromSeconds(seconds)
        : throw ApiException.Bad(
            $"Seconds: a token's lifetime must be from 1 second to {MaxLifetime.TotalDays:0} days");

    private static PageTokenDto ToDto(WebUiToken token) => new()
    {
        Id = token.Id,
        LooksOnly = token.IsReadOnly,
        CreatedAt = token.Meta.CreatedAt,
        ExpiresAt = token.ExpiresAt,
    };
}
