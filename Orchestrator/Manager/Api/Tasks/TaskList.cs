using Orchestrator.Control.Services;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Tasks;

/// <summary>Filters tasks. Service and node filters use the store's indexes, because clients poll with them.</summary>
internal static class TaskList
{
    public static IEnumerable<ServiceTask> Find(StateSnapshot state, HttpContext http)
    {
        var filters = ListFilters.Of(http,
            "id", "name", "label", "service", "node", "desired-state", "_up-to-date", "_awaits-deletion", "runtime");
        var services = filters["service"].Select(text => Service(state, text)).ToHashSet();
        var nodes = filters["node"].Select(text => Lookups.Node(state, text).Id).ToHashSet();
        var states = filters["desired-state"].Select(ParseState).ToHashSet();
        var (upToDate, awaitsDeletion) = (ParseFlag(filters, "_up-to-date"), ParseFlag(filters, "_awaits-deletion"));
        var checkerByService = new Dictionary<ServiceId, UpToDate>();
        return Candidates(state, services, nodes).Where(task =>
            (nodes.Count == 0 || (task.NodeId is { } node && nodes.Contains(node)))
            && (states.Count == 0 || states.Contains(Restarts.DesiredOf(state, task)))
            && (upToDate is null || IsKeptByUpdate(state, task, checkerByService) == upToDate)
            && (awaitsDeletion is null || AwaitsDeletion(task) == awaitsDeletion)
            && filters.AnyPrefix("id", task.Id.Value)
            && filters.Any("runtime", runtime => runtime == "container")
            && SpecMatches(state, task, filters, Caller.Of(http)));

        // The update strategy OnDelete keeps a pod of an older template until a user deletes it.
        bool AwaitsDeletion(ServiceTask task) =>
            IsKeptByUpdate(state, task, checkerByService) && !checkerByService[task.ServiceId].RunsTemplate(task);
    }

    /// <summary>For a removed service, matches the name and labels of the task's revision.</summary>
    private static bool SpecMatches(StateSnapshot state, ServiceTask task, ListFilters filters, Caller caller)
    {
        if (filters["name"].Count == 0 && filters["label"].Count == 0)
            return true;
        var spec = state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task);
        return filters.AnyPrefix("name", TaskMapper.NameOf(spec, task))
            && filters.Labels("label", VariableValues.LabelsShownTo(caller, spec));
    }

    private static IEnumerable<ServiceTask> Candidates(
        StateSnapshot state, HashSet<ServiceId> services, HashSet<NodeId> nodes)
    {
        if (services.Count > 0)
            return services.SelectMany(service => state.TasksOf(service).Values);
        return nodes.Count > 0 ? nodes.SelectMany(node => state.TasksOn(node).Values) : state.Tasks.Values;
    }

    /// <summary>A removed service can be found by its ID as long as it has tasks.</summary>
    private static ServiceId Service(StateSnapshot state, string text)
    {
        var id = ServiceId.From(text);
        return state.TasksOf(id).IsEmpty ? Lookups.Service(state, text).Id : id;
    }

    /// <summary>Whether the task has the current revision, or an older one that the update will not replace. Both
    /// count as up to date, so that clients do not wait forever for a replacement.</summary>
    private static bool IsKeptByUpdate(StateSnapshot state, ServiceTask task, Dictionary<ServiceId, UpToDate> checkers)
    {
        if (state.Service(task.ServiceId) is not { } service)
            return false;
        var keptTasks = checkers.GetOrAdd(service.Id, _ => new UpToDate(state, service));
        return task.Revision == service.TemplateRevision || (task.IsDesiredToRun() && keptTasks.Includes(task));
    }

    private static TaskState ParseState(string text) => ApiEnums.Find<TaskState>(text, state => state.Name())
        ?? throw ApiException.Bad($"Invalid filter 'desired-state={text}'");

    private static bool? ParseFlag(ListFilters filters, string name) => filters[name] switch
    {
        [] => null,
        ["1" or "true", ..] => true,
        ["0" or "false", ..] => false,
        [var text, ..] => throw ApiException.Bad($"Invalid filter '{name}={text}'"),
    };
}
