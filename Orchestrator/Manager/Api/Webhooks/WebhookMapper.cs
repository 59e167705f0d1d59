using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Webhooks;

internal static class WebhookMapper
{
    private const string SlackPayload = "slack";

    /// <summary>A new hook, which begins with what happens from now on.</summary>
    public static Hook Read(HookSpecDto dto, HookId id, StateSnapshot state) => new()
    {
        Id = id,
        Name = dto.Name ?? "",
        Url = dto.Url ?? "",
        Events = Wire.Texts(dto.Events),
        Filters = Wire.Texts(dto.Filters),
        Secret = dto.Secret ?? "",
        AllowsLocal = dto.AllowLocal ?? false,
        Progress = new HookProgress { Done = EventPlace.Behind(state.Index) },
        Target = TargetOf(dto),
        Heartbeat = dto.Heartbeat is { } interval ? TimeSpan.FromTicks(interval / TimeSpan.NanosecondsPerTick) : null,
        Nats = dto.Nats is { } nats ? Read(nats) : TargetOf(dto) == HookTarget.Nats ? new NatsSettings() : null,
    };

    /// <exception cref="ApiException">the payload is unknown, or does not suit the URL</exception>
    public static HookTarget TargetOf(HookSpecDto dto)
    {
        var target = dto.Url is not { } url ? HookTarget.Http
            : url.StartsWith(Hook.PluginScheme, StringComparison.OrdinalIgnoreCase) ? HookTarget.Plugin
            : NatsValidator.HasScheme(url) ? HookTarget.Nats
            : HookTarget.Http;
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
            // The path of a Slack URL or a monitor's URL is its only credential.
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
        Done = Text(hook.Progress.Done),
        Problem = Waiting(hook.Progress).MaxBy(one => one.LastTry) is { } last
            ? last.Status == 0 ? last.Error : $"{last.Error} ({last.Status})"
            : null,
    };

    /// <summary>The newest first; before them those that still wait.</summary>
    public static IReadOnlyList<HookDeliveryDto> WriteDeliveries(HookProgress progress) =>
        [.. Waiting(progress).Concat(progress.Past.Reverse()).Select(Write)];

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

    private static ImmutableArray<HookDelivery> Waiting(HookProgress progress) =>
        progress.Stuck is { } stuck ? [stuck, .. progress.Aside] : progress.Aside;

    private static HookDeliveryDto Write(HookDelivery one) => new()
    {
        Place = Text(one.Place),
        Event = one.Event,
        Subject = one.Name.Length > 0 ? one.Name : one.Subject,
        State = one.Outcome switch
        {
            HookOutcome.Waiting => "waiting",
            HookOutcome.Delivered => "delivered",
            HookOutcome.GivenUp => "given up",
        },
        Tries = one.Tries,
        LastTry = one.LastTry,
        NextTry = one.NextTry,
        Status = one.Status == 0 ? null : one.Status,
        Error = Wire.OrNull(one.Error),
    };

    /// <summary>What stands for all events of an entry ends with its number.</summary>
    private static string Text(EventPlace place) =>
        place == EventPlace.Behind(place.Index) ? $"{place.Index}" : $"{place}";
}
