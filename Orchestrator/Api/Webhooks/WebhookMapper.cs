using Orchestrator.Api.Common;
using Orchestrator.Api.Contracts;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Api.Webhooks;

internal static class WebhookMapper
{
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
    };

    public static HookDto Write(Hook hook) => new()
    {
        Id = hook.Id.Value,
        Version = new() { Index = hook.Meta.Version },
        CreatedAt = hook.Meta.CreatedAt,
        Spec = new()
        {
            Name = hook.Name,
            Url = hook.Url,
            Events = hook.Events,
            Filters = Wire.OrNull(hook.Filters),
            AllowLocal = hook.AllowsLocal ? true : null,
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
