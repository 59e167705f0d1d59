using System.Globalization;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>Resolves the name that a user passes to a command such as <c>exec</c> to a task.</summary>
internal static class TaskTargets
{
    private const string OrdinalSuffix = "-{{.Task.Ordinal}}";

    /// <param name="text">a service, <c>SERVICE.SLOT</c>, <c>SERVICE.NODE</c>, a StatefulSet's <c>NAME-ORDINAL</c>, or
    /// a task's name, id or prefix</param>
    /// <param name="container">empty for the main container</param>
    /// <exception cref="ApiException">nothing has that name, or no such task is running</exception>
    public static ServiceTask Find(StateSnapshot state, string text, string container = "")
    {
        var tasks = Candidates(state, text).ToList();
        if (tasks.Count > 0)
            ContainerChoice.Require(state, tasks, [], container);
        var accessible = tasks.Where(task => ContainerChoice.Has(state, task, container) && CanEnter(task, container));
        // Each of the first four keys is a preference: true sorts first.
        return accessible.OrderByDescending(task => state.Node(task.NodeId) is { IsDown: false })
            .ThenByDescending(task => task.IsDesiredToRun())
            .ThenByDescending(task => IsContainerRunning(task, container))
            .ThenByDescending(task => task.Status.CurrentState == TaskState.Running)
            .ThenBy(task => task.Slot)
            .ThenBy(task => task.Key, StringComparer.Ordinal)
            .FirstOrDefault() ?? throw NotRunning(state, text, tasks);
    }

    /// <summary>For <c>exec --new</c>, which needs no running task.</summary>
    /// <returns>the service, and any task to imitate: the newest placed one of the lowest selected slot</returns>
    public static (Service Service, ServiceTask? Source) FindService(StateSnapshot state, string text)
    {
        var tasks = Candidates(state, text).ToList();
        var source = tasks.Where(task => task.NodeId is not null).OrderBy(task => !task.IsDesiredToRun())
            .ThenBy(task => task.Slot).ThenByDescending(task => task.Meta.CreatedAt).FirstOrDefault();
        source ??= tasks.MinBy(task => task.Slot);
        return (Lookups.Service(state, source?.ServiceId.Value ?? text), source);
    }

    public static string NameOf(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service ? TaskMapper.NameOf(service.Spec, task) : task.Key;

    private static ApiException NotRunning(StateSnapshot state, string text, List<ServiceTask> tasks)
    {
        var service = tasks.Select(task => state.Service(task.ServiceId)).FirstOrDefault() ?? state.ServiceNamed(text);
        var command = service is null ? "swarmnet service ls" : $"swarmnet service ps {service.Spec.Name}";
        var alternative = service is null ? "" : "use exec --new, or ";
        return ApiException.Conflict($"{text} has no running task: {alternative}check its state with \"{command}\"");
    }

    /// <summary>A task stays in Starting until it is healthy, which is when users most want to look inside.</summary>
    private static bool CanEnter(ServiceTask task, string container) =>
        task is { NodeId: not null, Status.State: TaskState.Starting or TaskState.Running }
        || (!task.Status.State.IsTerminal() && IsContainerRunning(task, container));

    private static bool IsContainerRunning(ServiceTask task, string container) =>
        task.Status.Containers.Any(one => one.Name == container && one.State == PodContainerState.Running);

    /// <summary>Tries exact names first: a task, a service, a slot or node, an ordinal; then an ID prefix.</summary>
    private static IEnumerable<ServiceTask> Candidates(StateSnapshot state, string text)
    {
        if (state.Tasks.GetValueOrDefault(text[(text.LastIndexOf('.') + 1)..]) is { } exact
            && (text == exact.Key || text == NameOf(state, exact)))
            return [exact];
        if (state.ResolveService(text) is { } named)
            return state.TasksOf(named.Id).Values;
        // Service names and host names may contain dots, so each dot may be the separator.
        for (var dot = text.LastIndexOf('.'); dot > 0; dot = text.LastIndexOf('.', dot - 1))
        {
            if (state.ServiceNamed(text[..dot]) is not { } service)
                continue;
            var suffix = text[(dot + 1)..];
            var tasks = state.TasksOf(service.Id).Values.Where(task => HasSlotOrNode(state, task, suffix)).ToList();
            if (tasks.Count > 0)
                return tasks;
        }
        if (WithOrdinal(state, text) is { } replicas)
            return replicas;
        return state.Tasks.Any(task => task.Key.StartsWith(text, StringComparison.Ordinal))
            ? [Lookups.Task(state, text)]
            : throw ApiException.Missing($"service or task {text} not found");
    }

    /// <summary>Resolves a StatefulSet's pod name, such as <c>db-0</c> for slot 1; null for any other text.</summary>
    private static IEnumerable<ServiceTask>? WithOrdinal(StateSnapshot state, string text)
    {
        var dash = text.LastIndexOf('-');
        if (dash <= 0
            || !int.TryParse(text[(dash + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var ordinal))
            return null;
        var baseName = text[..dash];
        var services = state.ServiceNamed(baseName) is { } named
            && named.Spec.Template.Container.Hostname.EndsWith(OrdinalSuffix, StringComparison.Ordinal)
            ? [named]
            : state.Services.Values.Where(one => one.Spec.Template.Container.Hostname == baseName + OrdinalSuffix)
                .ToList();
        return services switch
        {
            [] => null,
            [var only] => state.TasksOf(only.Id).Values.Where(task => task.Slot == ordinal + 1L),
            _ => throw ApiException.Conflict(
                $"several services have a task {text}: use the name that \"swarmnet get pods\" shows"),
        };
    }

    private static bool HasSlotOrNode(StateSnapshot state, ServiceTask task, string suffix) =>
        (task.Slot > 0 && task.Slot.ToString(CultureInfo.InvariantCulture) == suffix)
        || (state.Node(task.NodeId) is { } node
            && (node.Key == suffix || suffix.Equals(node.Description.Hostname, StringComparison.OrdinalIgnoreCase)));
}
