using System.Runtime.CompilerServices;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Gateway;

/// <summary>Infers the port of a task that receives the requests for domains without <c>=PORT</c>. Pure.</summary>
internal static class TargetPorts
{
    /// <summary>Keyed by a service's immutable task map, so that a pass over its tasks takes linear time.</summary>
    private static readonly ConditionalWeakTable<SortedMap<ServiceTask>, ILookup<ulong, int>> ListeningByRevision = [];

    public static bool IsNeeded(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec).Any(static route => route.Port == 0);

    /// <summary>Only the nodes can find the port.</summary>
    public static bool NeedsDetection(ServiceSpec spec) => IsNeeded(spec) && Declared(spec) == 0;

    /// <summary>The same for all tasks of one revision.</summary>
    public static PortDetection DetectionOf(Service? service, ulong revision) =>
        service is null || GatewayOptions.Domains.Of(service.Spec).IsEmpty ? PortDetection.None
        : !NeedsDetection(service.Spec) ? PortDetection.Observed
        // Not in a rollback, which must also restore tasks whose port was never clear.
        : revision == service.TemplateRevision
            && service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused } ? PortDetection.Required
        : PortDetection.Reported;

    /// <summary>A task whose port is remembered does not wait for the detection.</summary>
    public static PortDetection DetectionOf(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && Remembered(state, service, task.Revision) > 0
            ? PortDetection.Observed
            : DetectionOf(state.Service(task.ServiceId), task.Revision);

    /// <summary>The declared ports that receive requests from the proxy.</summary>
    public static ImmutableArray<int> AllDeclared(ServiceSpec spec) =>
        !GatewayOptions.Domains.IsSet(spec) && !HttpOptions.Ports.IsSet(spec) ? [] :
        [
            .. GatewayOptions.Domains.Of(spec).Select(route => route.Port).Append(IsNeeded(spec) ? Declared(spec) : 0)
                .Concat(HttpOptions.Ports.Of(spec).Select(OptionTypes.ParsePort)).Where(port => port > 0).Distinct(),
        ];

    /// <summary>The ports on which a new task should listen before it receives requests.</summary>
    public static ImmutableArray<int> Expected(StateSnapshot state, Service service) =>
        Remembered(state, service, service.TemplateRevision) is > 0 and var port
            ? AllDeclared(service.Spec).Add(port)
            : AllDeclared(service.Spec);

    /// <summary>For a service that is scaled to zero: a held request would otherwise wait for the detection.</summary>
    /// <returns>null unless the port is known only from the sockets of the current tasks</returns>
    public static RememberedPort? ToRemember(StateSnapshot state, Service service) =>
    (
        from task in state.TasksOf(service.Id).Values
        where task.Revision == service.TemplateRevision && task.Status is { Serves: true, Detected.Exposed: 0 }
        let port = Detected(state, task)
        where port > 0 && NeedsDetection(service.Spec)
        select new RememberedPort { Revision = task.Revision, Port = port }).FirstOrDefault();

    /// <returns>0 if the spec does not determine the port</returns>
    public static int Declared(ServiceSpec spec) =>
        GatewayOptions.Port.Of(spec)
        ?? Only(HttpOptions.Ports.Of(spec).Select(OptionTypes.ParsePort))
        ?? Only((spec.Endpoint?.Ports ?? []).Where(port => port.Protocol == PortProtocol.Tcp)
            .Select(port => (int)port.Target))
        ?? 0;

    /// <returns>0 if the port is not needed, unknown or ambiguous</returns>
    public static int Of(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service || !IsNeeded(service.Spec))
            return 0;
        if (task.Revision == service.TemplateRevision)
            return Declared(service.Spec) is > 0 and var port ? port
                : task.Status.Detected is null ? Remembered(state, service, task.Revision)
                : Detected(state, task);
        // An update may change the program and its port together: old tasks keep the port of their program.
        return Declared(LastSpecOfProgram(state, task)) is > 0 and var earlier ? earlier
            : Detected(state, task) is > 0 and var found ? found
            : Declared(service.Spec);
    }

    /// <summary>
    /// The ports on which any running replica of the task's revision listens. Replicas that were observed at different
    /// points of their start therefore get the same port.
    /// </summary>
    private static IEnumerable<int> Listening(StateSnapshot state, ServiceTask task) =>
        ListeningByRevision.GetValue(state.TasksOf(task.ServiceId), static tasks => tasks.Values
            .Where(one => one.Status.State == TaskState.Running)
            .SelectMany(one => (one.Status.Detected?.Listening ?? []).Select(port => (one.Revision, Port: port)))
            .Distinct().Order()
            .ToLookup(pair => pair.Revision, pair => pair.Port))[task.Revision];

    private static int Remembered(StateSnapshot state, Service service, ulong revision) =>
        state.AutoscalerOf(service.Id)?.Port is { } known && known.Revision == revision && NeedsDetection(service.Spec)
            ? known.Port
            : 0;

    private static int Detected(StateSnapshot state, ServiceTask task) => task.Status.Detected switch
    {
        null => 0,
        { Exposed: > 0 and var exposed } => exposed,
        _ => Only(Listening(state, task)) ?? 0,
    };

    private static ServiceSpec LastSpecOfProgram(StateSnapshot state, ServiceTask task)
    {
        var own = state.SpecOf(task);
        var program = own.Template.Container;
        var last = state.RevisionsOf(task.ServiceId).Last(revision => revision.Spec.Template.Container is var other
            && other.Image == program.Image && other.Command.SequenceEqual(program.Command)
            && other.Args.SequenceEqual(program.Args) && other.Env.SequenceEqual(program.Env));
        return last.Spec;
    }

    private static int? Only(IEnumerable<int> ports) => ports.Distinct().Take(2).ToArray() is [var only] ? only : null;
}
