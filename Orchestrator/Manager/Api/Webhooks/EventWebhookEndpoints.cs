using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Manages event webhooks, which send cluster events to external URLs. The API calls them hooks.</summary>
internal sealed class EventWebhookEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/hooks", ListAsync).Requires(Verb.Read, "event-webhook");
        routes.MapPost("/hooks/create", CreateAsync).Requires(Verb.Create, "event-webhook");
        routes.MapGet("/hooks/{id}", InspectAsync).Requires(Verb.Read, "event-webhook");
        routes.MapGet("/hooks/{id}/deliveries", DeliveriesAsync).Requires(Verb.Read, "event-webhook");
        routes.MapPost("/hooks/{id}/redeliver", RedeliverAsync).Requires(Verb.Update, "event-webhook");
        routes.MapPost("/hooks/{id}/test", TestAsync).Requires(Verb.Update, "event-webhook");
        routes.MapDelete("/hooks/{id}", RemoveAsync).Requires(Verb.Delete, "event-webhook");
    }

    private Task ListAsync(HttpContext http)
    {
        IReadOnlyList<HookDto> list =
            [.. context.RequireManager(http).State.EventWebhooks.Values.Select(WebhookMapper.ToDto)];
        return Respond.JsonAsync(http, list, WireJson.Default.IReadOnlyListHookDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var spec = await RequestBody.ReadAsync(http, WireJson.Default.HookSpecDto);
        var isSigned = WebhookMapper.TargetOf(spec) == WebhookTarget.Http;
        var generated = isSigned && string.IsNullOrEmpty(spec.Secret) ? SigningSecret.Create(manager.Ids) : null;
        var id = HookId.From(manager.Ids.Next());
        var webhook = WebhookMapper.FromDto(spec with { Secret = generated ?? spec.Secret }, id, manager.State);
        await EventWebhookWrites.CreateAsync(manager, webhook, http.RequestAborted);
        await Respond.JsonAsync(
            http, StatusCodes.Status201Created, new HookCreateResponseDto { Id = id.Value, Secret = generated },
            WireJson.Default.HookCreateResponseDto);
    }

    private Task InspectAsync(HttpContext http) =>
        Respond.JsonAsync(http, WebhookMapper.ToDto(Find(http)), WireJson.Default.HookDto);

    private Task DeliveriesAsync(HttpContext http) => Respond.JsonAsync(
        http, WebhookMapper.WriteDeliveries(Find(http).Progress), WireJson.Default.IReadOnlyListHookDeliveryDto);

    private Task RedeliverAsync(HttpContext http)
    {
        var (manager, name) = (context.RequireManager(http), http.RouteText("id"));
        var (singleEvent, firstEvent) = (http.Cursor("place"), http.Cursor("from"));
        var sending = (singleEvent, firstEvent) switch
        {
            ({ } cursor, null) => EventWebhookWrites.RedeliverOneAsync(manager, name, cursor, http.RequestAborted),
            (null, { } from) => EventWebhookWrites.RewindAsync(manager, name, from, http.RequestAborted),
            _ => throw ApiException.Bad(
                "specify either 'place' (the cursor of one event) or 'from' (the cursor to redeliver from)"),
        };
        return sending.ThenEmptyAsync(http);
    }

    /// <summary>This manager sends the message once, whatever the webhook's filters are, and stores nothing.</summary>
    private async Task TestAsync(HttpContext http)
    {
        var (manager, webhook) = (context.RequireManager(http), Find(http));
        using var sender =
            WebhookSender.ForTest(manager.Group.Status.Members.Select(member => member.Address), manager.Time);
        await using var channel = new WebhookChannel(
            new WebhookContext(manager.Store, manager.Proposer, sender, manager.Time) { Plugins = manager.Plugins });
        var message = new ClusterEvent
        {
            Cursor = EventCursor.After(manager.State.Index), At = manager.Time.GetUtcNow(), Type = "webhook",
            Action = "test", Subject = webhook.Key, Attributes = StringMap.Empty.Add("name", webhook.Name),
        };
        var result = await channel.SendAsync(
            webhook, message, manager.State.Cluster!.Id, http.RequestAborted, $"test-{manager.Ids.Next()}");
        var outcome = new HookTestDto
        {
            Status = result.Status == 0 ? null : result.Status, Body = Wire.OrNull(result.Body),
            Error = Wire.OrNull(result.Error),
        };
        await Respond.JsonAsync(http, outcome, WireJson.Default.HookTestDto);
    }

    private Task RemoveAsync(HttpContext http) => context.RequireManager(http).CommitAndRespondAsync(
        http, state => [Change.Delete(Lookups.EventWebhook(state, http.RouteText("id")))],
        StatusCodes.Status204NoContent);

    private EventWebhook Find(HttpContext http) =>
        Lookups.EventWebhook(context.RequireManager(http).State, http.RouteText("id"));
}
