using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Describes the caller, or another user, with the permissions in the request's namespace.</summary>
internal sealed class IdentityEndpoint(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/swarmnet/v1/whoami", DescribeAsync).SkipsReadBarrier().Requires(Verb.Read, "identity");

    private async Task DescribeAsync(HttpContext http)
    {
        var (caller, principal) = (Caller.Of(http), http.Features.Get<UserSession>()?.Principal);
        var expiresAt = principal?.ExpiresAt;
        if (http.Argument("user") is { Length: > 0 } name)
        {
            var permission = new Permission(Verb.Read, "user");
            if (!caller.Has(permission))
                throw ApiException.Forbidden(caller.DenialMessage(permission));
            var manager = context.RequireManager(http);
            await ReadBarrierMiddleware.RunBarrierAsync(manager, http.RequestAborted);
            var user = UserEndpoints.Find(manager.State, name);
            principal = new Principal(user.Name, user.Bindings, default);
            (caller, expiresAt) = (principal.ToCaller(manager.State, NamespacePrefix.Selected(http)), null);
        }
        var (verb, kind) = (http.Argument("verb"), http.Argument("kind"));
        await Respond.JsonAsync(http, new IdentityDto
        {
            Name = caller.Name,
            Namespace = caller.Namespace,
            Roles = [.. (principal?.Bindings ?? []).Select(binding => binding.ToString())],
            Permissions = [.. PermissionCatalog.All.Where(caller.Has).Select(granted => granted.ToString())],
            Allowed = verb.Length + kind.Length == 0 ? null : caller.Has(PermissionRules.Find(verb, kind)),
            ExpiresAt = expiresAt,
        }, AccessJson.Wire.IdentityDto);
    }
}
