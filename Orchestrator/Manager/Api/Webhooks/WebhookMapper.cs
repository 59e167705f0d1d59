using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Maps event webhooks (<c>HookDto</c>) and deploy webhooks (<c>ServiceHookDto</c>) to their DTOs.</summary>
internal static class WebhookMapper
{
    private const string SlackPayload = "slack";

    public static EventWebhook FromDto(HookSpecDto dto, HookId id, StateSnapshot state) => new()
    {
        Id = id,
        Name = dto.Name ?? "",
        Url = dto.Url ?? "",
        Events = Wire.Strings(dto.Events),
        Filters = Wire.Strings(dto.Filters),
        Secret = dto.Secret ?? "",
        AllowsLocal = dto.AllowLocal ?? false,
        Progress = new WebhookProgress { Cursor = EventCursor.After(state.Index) }, // it receives only future events
        Target = TargetOf(dto),
        Heartbeat = dto.Heartbeat is { } interval ? TimeSpan.FromTicks(interval / TimeSpan.NanosecondsPerTick) : null,
        Nats = dto.Nats is not null || TargetOf(dto) == WebhookTarget.Nats ? FromDto(dto.Nats ?? new()) : null,
    };

    public static WebhookTarget TargetOf(HookSpecDto dto)
    {
        var target = dto.Url switch
        {
            { } url when url.StartsWith(EventWebhook.PluginScheme, StringComparison.OrdinalIgnoreCase) =>
                WebhookTarget.Plugin,
            { } url when NatsValidator.HasScheme(url) => WebhookTarget.Nats,
            _ => WebhookTarget.Http,
        };
        return dto.Payload switch
        {
            null or "" or "cloudevents" => target,
            SlackPayload when target == WebhookTarget.Http => WebhookTarget.Slack,
            SlackPayload => throw ApiException.Bad("Payload: slack requires an https:// or http:// URL"),
            _ => throw ApiException.Bad($"Payload: expected cloudevents or slack, not '{dto.Payload}'"),
        };
    }

    public static HookDto ToDto(EventWebhook webhook) => new()
    {
        Id = webhook.Id.Value,
        Version = new() { Index = webhook.Meta.Version },
        CreatedAt = webhook.Meta.CreatedAt,
        Spec = new()
        {
            Name = webhook.Name,
            // The path of a Slack URL or of a heartbeat monitor's URL is its only credential, so it is hidden.
            Url = webhook.Target == WebhookTarget.Slack || webhook.Heartbeat is not null
                ? $"{new Uri(webhook.Url).GetLeftPart(UriPartial.Authority)}/…"
                : webhook.Url,
            Events = webhook.Events,
            Filters = Wire.OrNull(webhook.Filters),
            AllowLocal = webhook.AllowsLocal ? true : null,
            Payload = webhook.Target == WebhookTarget.Slack ? SlackPayload : null,
            Nats = webhook.Nats is { } nats ? ToDto(nats) : null,
            Heartbeat = webhook.Heartbeat is { } interval ? Wire.Nanoseconds(interval) : null,
        },
        Done = FormatCursor(webhook.Progress.Cursor), // the cursor of the last fully processed event
        Problem = Pending(webhook.Progress).MaxBy(delivery => delivery.LastAttempt) is { } last ? ErrorOf(last) : null,
    };

    /// <summary>Lists the pending deliveries, followed by the finished ones, newest first.</summary>
    public static IReadOnlyList<HookDeliveryDto> WriteDeliveries(WebhookProgress progress) =>
        [.. Pending(progress).Concat(progress.History.Reverse()).Select(ToDto)];

    public static ServiceHookDto ToDto(DeployWebhook webhook, StateSnapshot state) => new()
    {
        Id = webhook.Id.Value,
        ServiceId = webhook.ServiceId.Value,
        ServiceName = state.Service(webhook.ServiceId)?.Spec.Name ?? "",
        CreatedAt = webhook.Meta.CreatedAt,
    };

    private static NatsSettings FromDto(HookNatsDto dto) => new()
    {
        Subject = dto.Subject ?? NatsSettings.DefaultSubject,
        Token = dto.Token ?? "",
        User = dto.User ?? "",
        Password = dto.Password ?? "",
        Creds = dto.Creds ?? "",
        CaCertificate = dto.CaCertificate ?? "",
    };

    private static HookNatsDto ToDto(NatsSettings nats) => new()
    {
        Subject = nats.Subject,
        User = Wire.OrNull(nats.User),
        CaCertificate = Wire.OrNull(nats.CaCertificate),
        Authentication = nats switch
        {
            { Token.Length: > 0 } => "token",
            { Password.Length: > 0 } => "password",
            { Creds.Length: > 0 } => "creds",
            _ => "none",
        },
    };

    private static string ErrorOf(WebhookDelivery delivery) =>
        delivery.Status == 0 ? delivery.Error : $"{delivery.Error} ({delivery.Status})";

    /// <summary>The failed delivery at the head of the queue, followed by those set aside for a later retry.</summary>
    private static ImmutableArray<WebhookDelivery> Pending(WebhookProgress progress) =>
        progress.Blocking is { } head ? [head, .. progress.Deferred] : progress.Deferred;

    private static HookDeliveryDto ToDto(WebhookDelivery delivery) => new()
    {
        Place = FormatCursor(delivery.Cursor),
        Event = delivery.Event,
        Subject = delivery.Name.Length > 0 ? delivery.Name : delivery.Subject,
        State = delivery.Outcome switch
        {
            WebhookOutcome.Waiting => "waiting",
            WebhookOutcome.Delivered => "delivered",
            WebhookOutcome.GivenUp => "given up", // failed permanently
        },
        Tries = delivery.Attempts,
        LastTry = delivery.LastAttempt,
        NextTry = delivery.NextAttempt,
        Status = delivery.Status == 0 ? null : delivery.Status,
        Error = Wire.OrNull(delivery.Error),
    };

    /// <summary>A cursor after all events of a Raft entry is written as just the entry's index.</summary>
    private static string FormatCursor(EventCursor cursor) =>
        cursor == EventCursor.After(cursor.Index) ? $"{cursor.Index}" : $"{cursor}";
}
