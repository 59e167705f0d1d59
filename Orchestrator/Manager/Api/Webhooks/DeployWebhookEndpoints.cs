using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Webhooks;

internal sealed class DeployWebhookEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/service-hooks", ListAsync).Requires(Verb.Read, "deploy-webhook");
        routes.MapPost("/service-hooks/create", CreateAsync).Requires(Verb.Create, "deploy-webhook");
        routes.MapDelete("/service-hooks/{id}", RemoveAsync).Requires(Verb.Delete, "deploy-webhook");
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var service = http.Argument("service") is { Length: > 0 } name ? Lookups.Service(state, name) : null;
        var webhooks = state.DeployWebhooks.Values.Where(webhook => service is null || webhook.ServiceId == service.Id)
            .Select(webhook => WebhookMapper.ToDto(webhook, state));
        return Respond.JsonAsync(http, [.. webhooks], WireJson.Default.IReadOnlyListServiceHookDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (webhook, secret) = await DeployWebhookWrites.CreateAsync(
            manager, http.Argument("service"), http.RequestAborted);
        var dto = WebhookMapper.ToDto(webhook, manager.State);
        dto.Path = DeployWebhookHandler.PathOf(secret);
        dto.Address = context.WebhookAddress;
        await Respond.JsonAsync(http, StatusCodes.Status201Created, dto, WireJson.Default.ServiceHookDto);
    }

    private Task RemoveAsync(HttpContext http) => DeployWebhookWrites
        .RemoveAsync(context.RequireManager(http), http.RouteText("id"), http.RequestAborted)
        .ThenEmptyAsync(http, StatusCodes.Status204NoContent);
}
