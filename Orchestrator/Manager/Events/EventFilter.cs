namespace Orchestrator.Manager.Events;

/// <summary>Applies the <c>--filter key=value</c> options of an event stream. Each key must match a value.</summary>
/// <param name="tasks">whether to include task events without a task filter; Docker's clients expect none</param>
internal sealed class EventFilter(FilterSet filters, bool tasks)
{
    private const string TaskType = "task";

    /// <summary>The cluster's event types, and those that only a Docker engine emits.</summary>
    private static readonly string[] Kinds =
        [.. StoredKinds.WithEvents.Select(kind => kind.Name), "container", "image", "daemon"];

    public static readonly string[] Keys = ["type", "event", "scope", "label", .. Kinds];

    /// <summary>Daemon events have no object, so label and object filters do not apply to them.</summary>
    public bool Matches(EventDto dto) =>
        (dto.Type != TaskType || IncludesTasks)
        && filters.Any("type", type => type == dto.Type)
        && filters.Any("event", action => action == dto.Action)
        && filters.Any("scope", scope => scope == dto.Scope)
        && (dto.Type == EventMapper.Daemon || MatchesActor(dto));

    private bool IncludesTasks => tasks || filters["type"].Contains(TaskType) || filters[TaskType].Count > 0;

    private bool MatchesActor(EventDto dto) => filters.Labels("label", dto.Actor.Attributes)
        && Kinds.All(kind => filters.Any(kind, value => MatchesObject(dto, kind, value)));

    /// <summary>Matches a filter such as <c>service=web</c>. It selects the events of that service, and the task and
    /// problem events whose attribute <c>service</c> or <c>affects</c> names it.</summary>
    private static bool MatchesObject(EventDto dto, string kind, string value) => kind == dto.Type
        ? MatchesName(value, dto.Actor)
        : dto.Type is TaskType or ProblemEvents.Type && (dto.Actor.Attributes.GetValueOrDefault(kind) == value
            || (kind == "service" && ProblemEvents.AffectedOf(dto.Actor.Attributes).Contains(value)));

    private static bool MatchesName(string value, EventActorDto actor) =>
        actor.Id.StartsWith(value, StringComparison.Ordinal)
        || actor.Attributes.GetValueOrDefault("name", "").StartsWith(value, StringComparison.Ordinal);
}
