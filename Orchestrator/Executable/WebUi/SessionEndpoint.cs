using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.WebUi;

/// <summary>Tells the web UI the caller's permissions, whether they are read-only, and when the session expires.
/// Also sets the cookie that authenticates requests for static files, which carry no bearer token.</summary>
internal sealed class SessionEndpoint(ApiContext api, string basePath)
{
    public void Map(IEndpointRouteBuilder routes) =>
        routes.Map("/session", DescribeAsync).SkipsReadBarrier().Requires(Verb.Read, "web-ui-session");

    private Task DescribeAsync(HttpContext http)
    {
        if (!HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsPost(http.Request.Method))
            return ApiApplication.NotFoundAsync(http);
        var caller = Caller.Of(http);
        var session = new PageSessionDto { Node = api.Node.Engine.Hostname, Namespace = caller.Namespace };
        if (http.Features.Get<UserSession>() is { Principal: var user })
        {
            if (api.Manager?.Store.Current.Access is { } settings)
                StaticFileCookie.Set(http, settings, user.ExpiresAt, basePath);
            (session.User, session.ExpiresAt) = (user.Name, user.ExpiresAt);
            session.Permissions = [.. PermissionCatalog.All.Where(caller.Has).Select(p => p.ToString())];
            session.ClusterPermissions =
                [.. PermissionCatalog.All.Where(p => caller.Has(p, Namespaces.All)).Select(p => p.ToString())];
            session.LooksOnly = !PermissionCatalog.All.Any(p => p.Verb != Verb.Read && caller.Has(p)); // read-only
        }
        else
        {
            var token = http.Features.GetRequiredFeature<WebUiToken>();
            StaticFileCookie.Set(http, token, basePath);
            (session.LooksOnly, session.ExpiresAt) = (token.IsReadOnly, token.ExpiresAt);
            var role = token.IsReadOnly ? AccessRole.WebUiViewer : AccessRole.WebUiCommand;
            session.Permissions = session.ClusterPermissions = [.. role.Permissions.Select(p => p.ToString())];
        }
        return Respond.JsonAsync(http, session, WireJson.Default.PageSessionDto);
    }
}
