using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Gateway;

/// <summary>Infers the container port for a domain (an HTTP ingress route) that has no <c>=PORT</c>. Port 0 means
/// "not set". Pure. The first of these sources that applies wins:
/// 1. Declared: another setting of the spec determines the port.
/// 2. Detected: the node reports the image's EXPOSE port, or else the only port that the tasks listen on.
/// 3. Last known: until the node reports, the port that was detected before a scale to zero.</summary>
public static class TargetPorts
{
    /// <summary>Cached per immutable task map, so that a pass over a service's tasks takes linear time.</summary>
    private static readonly ConditionalWeakTable<SortedMap<ServiceTask>, ILookup<ulong, int>> ListeningByRevision = [];

    public static bool HasRouteWithoutPort(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec).Any(static route => route.Port == 0);

    /// <returns>the task's inferred port; 0 if it is not needed, unknown or ambiguous</returns>
    public static int Of(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service ? Of(state, service, task) : 0;

    public static int Of(StateSnapshot state, Service service, ServiceTask task)
    {
        if (task.Revision != service.TemplateRevision)
            service = service with { Spec = RevisionRouting.SpecOf(state, service.Id, task.Revision) };
        return Infer(state, service, task);
    }

    /// <param name="own">the service with the spec of the task's revision</param>
    public static int Infer(StateSnapshot state, Service own, ServiceTask task)
    {
        if (!HasRouteWithoutPort(own.Spec))
            return 0;
        var declared = Declared(own.Spec);
        if (declared > 0)
            return declared;
        return task.Status.Detected is null ? LastKnown(state, own, task.Revision) : Detected(state, task);
    }

    // 1. Declared ports

    /// <summary>The --domain-port, or else the only --http-port, or else the only published port's target.</summary>
    public static int Declared(ServiceSpec spec) =>
        GatewayOptions.Port.Of(spec)
        ?? SinglePortOf(MeshPortsOf(spec))
        ?? SinglePortOf((spec.Endpoint?.Ports ?? []).Where(port => port.Protocol == PortProtocol.Tcp)
            .Select(port => (int)port.Target))
        ?? 0;

    /// <summary>The ports to which the spec directs its routes.</summary>
    public static IEnumerable<int> DeclaredForRoutes(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec).Select(route => route.Port)
            .Append(HasRouteWithoutPort(spec) ? Declared(spec) : 0).Where(port => port > 0).Distinct();

    /// <summary>Every port to which the spec directs the proxy: those of its routes and of the service mesh.</summary>
    public static ImmutableArray<int> AllDeclared(ServiceSpec spec) => GatewayRules.UsesProxy(spec)
        ? [.. DeclaredForRoutes(spec).Union(MeshPortsOf(spec).Where(port => port > 0))]
        : [];

    /// <summary>The ports on which a new task should listen before it receives requests.</summary>
    public static ImmutableArray<int> Expected(StateSnapshot state, Service service)
    {
        var ports = AllDeclared(service.Spec).Append(LastKnown(state, service, service.TemplateRevision));
        return [.. ports.Union(AuthServers.PortsOf(state, service.Id)).Where(port => port > 0)];
    }

    /// <returns>null if the task's revision has no domain</returns>
    public static ServiceSpec? SpecWithDomains(StateSnapshot state, ServiceTask task)
    {
        if (state.Service(task.ServiceId) is not { } service)
            return null;
        var spec = task.Revision == service.TemplateRevision
            ? service.Spec
            : RevisionRouting.SpecOf(state, service.Id, task.Revision);
        return GatewayOptions.Domains.Of(spec).IsEmpty ? null : spec;
    }

    internal static IEnumerable<int> MeshPortsOf(ServiceSpec spec) =>
        HttpOptions.Ports.Of(spec).Select(OptionTypes.ParsePort);

    // 2. Detected ports

    public static bool NeedsDetection(ServiceSpec spec) => HasRouteWithoutPort(spec) && Declared(spec) == 0;

    /// <summary>Tells the node what a task's detected port is used for. Observed: the port is known already, and the
    /// detection only diagnoses a wrong one. Reported: the gateway routes to the detected port. Required: the task also
    /// stays in the state Starting until its port is detected.</summary>
    public static PortDetection DetectionOf(StateSnapshot state, ServiceTask task)
    {
        var service = state.Service(task.ServiceId);
        var hasLastKnownPort = service is not null && LastKnown(state, service, task.Revision) > 0;
        return hasLastKnownPort ? PortDetection.Observed : DetectionOf(service, task.Revision);
    }

    /// <summary>The detection for a revision's tasks if there is no last known port.</summary>
    public static PortDetection DetectionOf(Service? service, ulong revision)
    {
        if (service is null || GatewayOptions.Domains.Of(service.Spec).IsEmpty)
            return service?.FormerRoutes is null ? PortDetection.None : PortDetection.Reported;
        if (!NeedsDetection(service.Spec))
            return PortDetection.Observed;
        // Outside an update, a task requires a port only if none of its domains states one.
        var isUpdating = service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused };
        return isUpdating && revision == service.TemplateRevision ? PortDetection.Required : PortDetection.Reported;
    }

    /// <summary>The ports that were detected for the current version of the stored service.</summary>
    internal static int[] DetectedOf(StateSnapshot state, ServiceId id) => state.Service(id) is not { } stored ? [] :
    [
        .. state.TasksOf(id).Values.Where(task => task.Revision == stored.TemplateRevision)
            .Select(task => Detected(state, task)).Append(LastKnown(state, stored, stored.TemplateRevision))
            .Where(port => port > 0).Distinct(),
    ];

    private static int Detected(StateSnapshot state, ServiceTask task) => task.Status.Detected switch
    {
        null => 0,
        { Exposed: > 0 } detected => detected.Exposed,
        _ => SinglePortOf(ListeningPorts(state, task)) ?? 0,
    };

    /// <summary>Merges the ports of the revision's running tasks, because a task may be scanned too early.</summary>
    private static IEnumerable<int> ListeningPorts(StateSnapshot state, ServiceTask task) =>
        ListeningByRevision.GetValue(state.TasksOf(task.ServiceId), static tasks => tasks.Values
            .Where(t => t.Status.State == TaskState.Running)
            .SelectMany(t => (t.Status.Detected?.Listening ?? []).Select(port => (t.Revision, Port: port)))
            .Distinct().Order()
            .ToLookup(pair => pair.Revision, pair => pair.Port))[task.Revision];

    // 3. The last known port

    /// <summary>The port to save when scaling to zero, so that the next request does not wait for detection.</summary>
    /// <returns>null unless the port is known only from the sockets of the current tasks</returns>
    public static LastKnownPort? PortToCache(StateSnapshot state, Service service) =>
    (
        from task in state.TasksOf(service.Id).Values
        where task.Revision == service.TemplateRevision && task.Status is { IsServing: true, Detected.Exposed: 0 }
        let port = Detected(state, task)
        where port > 0 && NeedsDetection(service.Spec)
        select new LastKnownPort { Revision = task.Revision, Port = port }).FirstOrDefault();

    private static int LastKnown(StateSnapshot state, Service service, ulong revision) =>
        state.AutoscalerOf(service.Id)?.Port is { } last && last.Revision == revision && NeedsDetection(service.Spec)
            ? last.Port
            : 0;

    private static int? SinglePortOf(IEnumerable<int> ports) =>
        ports.Distinct().Take(2).ToArray() is [var only] ? only : null;
}
