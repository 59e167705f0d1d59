using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Maps event webhooks (<see cref="Hook"/>) and deploy webhooks (<see cref="ServiceHook"/>) to DTOs.</summary>
internal static class WebhookMapper
{
    private const string SlackPayload = "slack";

    /// <summary>A new webhook receives only future events.</summary>
    public static Hook Read(HookSpecDto dto, HookId id, StateSnapshot state) => new()
    {
        Id = id,
        Name = dto.Name ?? "",
        Url = dto.Url ?? "",
        Events = Wire.Strings(dto.Events),
        Filters = Wire.Strings(dto.Filters),
        Secret = dto.Secret ?? "",
        AllowsLocal = dto.AllowLocal ?? false,
        Progress = new HookProgress { Cursor = EventCursor.After(state.Index) },
        Target = TargetOf(dto),
        Heartbeat = dto.Heartbeat is { } interval ? TimeSpan.FromTicks(interval / TimeSpan.NanosecondsPerTick) : null,
        Nats = dto.Nats is { } nats ? Read(nats) : TargetOf(dto) == HookTarget.Nats ? new NatsSettings() : null,
    };

    /// <exception cref="ApiException">the payload is unknown, or does not suit the URL</exception>
    public static HookTarget TargetOf(HookSpecDto dto)
    {
        var target = dto.Url switch
        {
            { } url when url.StartsWith(Hook.PluginScheme, StringComparison.OrdinalIgnoreCase) => HookTarget.Plugin,
            { } url when NatsValidator.HasScheme(url) => HookTarget.Nats,
            _ => HookTarget.Http,
        };
        return dto.Payload switch
        {
            null or "" or "cloudevents" => target,
            SlackPayload when target == HookTarget.Http => HookTarget.Slack,
            SlackPayload => throw ApiException.Bad("Payload: slack requires an https:// or http:// URL"),
            _ => throw ApiException.Bad($"Payload: expected cloudevents or slack, not '{dto.Payload}'"),
        };
    }

    public static HookDto Write(Hook hook) => new()
    {
        Id = hook.Id.Value,
        Version = new() { Index = hook.Meta.Version },
        CreatedAt = hook.Meta.CreatedAt,
        Spec = new()
        {
            Name = hook.Name,
            // The path of a Slack URL or of a heartbeat monitor's URL is its only credential, so it is hidden.
            Url = hook.Target == HookTarget.Slack || hook.Heartbeat is not null
                ? $"{new Uri(hook.Url).GetLeftPart(UriPartial.Authority)}/…"
                : hook.Url,
            Events = hook.Events,
            Filters = Wire.OrNull(hook.Filters),
            AllowLocal = hook.AllowsLocal ? true : null,
            Payload = hook.Target == HookTarget.Slack ? SlackPayload : null,
            Nats = hook.Nats is { } nats ? Write(nats) : null,
            Heartbeat = hook.Heartbeat is { } interval ? Wire.Nanoseconds(interval) : null,
        },
        Done = Text(hook.Progress.Cursor),
        Problem = Pending(hook.Progress).MaxBy(delivery => delivery.LastAttempt) is { } last ? ErrorOf(last) : null,
    };

    public static IReadOnlyList<HookDeliveryDto> WriteDeliveries(HookProgress progress) =>
        [.. Pending(progress).Concat(progress.History.Reverse()).Select(Write)];

    public static ServiceHookDto Write(ServiceHook hook, StateSnapshot state) => new()
    {
        Id = hook.Id.Value,
        ServiceId = hook.ServiceId.Value,
        ServiceName = state.Service(hook.ServiceId)?.Spec.Name ?? "",
        CreatedAt = hook.Meta.CreatedAt,
    };

    private static NatsSettings Read(HookNatsDto dto) => new()
    {
        Subject = dto.Subject ?? NatsSettings.DefaultSubject,
        Token = dto.Token ?? "",
        User = dto.User ?? "",
        Password = dto.Password ?? "",
        Creds = dto.Creds ?? "",
        CaCertificate = dto.CaCertificate ?? "",
    };

    private static HookNatsDto Write(NatsSettings nats) => new()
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

    private static string ErrorOf(HookDelivery delivery) =>
        delivery.Status == 0 ? delivery.Error : $"{delivery.Error} ({delivery.Status})";

    private static ImmutableArray<HookDelivery> Pending(HookProgress progress) =>
        progress.Blocking is { } stuck ? [stuck, .. progress.Deferred] : progress.Deferred;

    private static HookDeliveryDto Write(HookDelivery delivery) => new()
    {
        Place = Text(delivery.Cursor),
        Event = delivery.Event,
        Subject = delivery.Name.Length > 0 ? delivery.Name : delivery.Subject,
        State = delivery.Outcome switch
        {
            HookOutcome.Waiting => "waiting",
            HookOutcome.Delivered => "delivered",
            HookOutcome.GivenUp => "given up",
        },
        Tries = delivery.Attempts,
        LastTry = delivery.LastAttempt,
        NextTry = delivery.NextAttempt,
        Status = delivery.Status == 0 ? null : delivery.Status,
        Error = Wire.OrNull(delivery.Error),
    };

    /// <summary>A cursor after all events of a Raft entry is written as just the entry's index.</summary>
    private static string Text(EventCursor cursor) =>
        cursor == EventCursor.After(cursor.Index) ? $"{cursor.Index}" : $"{cursor}";
}
