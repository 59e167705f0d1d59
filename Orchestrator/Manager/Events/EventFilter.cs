using Orchestrator.Contracts;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Events;

/// <summary>A client's event filter. Every key must match with at least one of its values.</summary>
/// <param name="tasks">include task events; Docker has none, so its clients get them only by filter</param>
internal sealed class EventFilter(FilterSet filters, bool tasks)
{
    private const string Task = "task";

    /// <summary>The cluster's event types, and those that only a Docker engine emits.</summary>
    private static readonly string[] Kinds =
        [.. StoredKinds.WithEvents.Select(kind => kind.Name), "container", "image", "daemon"];

    public static readonly string[] Keys = ["type", "event", "scope", "label", .. Kinds];

    /// <summary>Daemon events have no object, so label and object filters do not apply to them.</summary>
    public bool Matches(EventDto dto) =>
        (dto.Type != Task || IncludesTasks)
        && filters.Any("type", type => type == dto.Type)
        && filters.Any("event", action => action == dto.Action)
        && filters.Any("scope", scope => scope == dto.Scope)
        && (dto.Type == EventMapper.Daemon || MatchesActor(dto));

    private bool IncludesTasks => tasks || filters["type"].Contains(Task) || filters[Task].Count > 0;

    private bool MatchesActor(EventDto dto) => filters.Labels("label", dto.Actor.Attributes)
        && Kinds.All(kind => filters.Any(kind, value => Concerns(dto, kind, value)));

    /// <summary>A task or problem event also matches the objects that its attributes name.</summary>
    private static bool Concerns(EventDto dto, string kind, string value) => kind == dto.Type
        ? MatchesName(value, dto.Actor)
        : dto.Type is Task or ProblemEvents.Type && dto.Actor.Attributes.GetValueOrDefault(kind) == value;

    private static bool MatchesName(string value, EventActorDto actor) =>
        actor.Id.StartsWith(value, StringComparison.Ordinal)
        || actor.Attributes.GetValueOrDefault("name", "").StartsWith(value, StringComparison.Ordinal);
}
