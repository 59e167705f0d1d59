using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Api;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Http;
using Orchestrator.Model;
using Orchestrator.Security.Access;

namespace Orchestrator.WebUi;

/// <summary>Describes the caller's token, and sets the cookie for static files.</summary>
internal sealed class SessionEndpoint(ApiContext api, string basePath)
{
    public void Map(IEndpointRouteBuilder routes) =>
        routes.Map("/session", DescribeAsync).AnswersAlways().Requires(Verb.Read, "web-ui-session");

    private Task DescribeAsync(HttpContext http)
    {
        if (!HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsPost(http.Request.Method))
            return ApiApplication.NotFoundAsync(http);
        var token = http.Features.GetRequiredFeature<PageToken>();
        FileCookie.Set(http, token, basePath);
        return Respond.JsonAsync(http, new PageSessionDto
        {
            LooksOnly = token.LooksOnly, ExpiresAt = token.ExpiresAt, Node = api.Node.Engine.Hostname,
        }, WireJson.Default.PageSessionDto);
    }
}
