using System.Runtime.CompilerServices;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Gateway;

/// <summary>Infers the container port for a domain (an HTTP ingress route) that has no <c>=PORT</c>. Port 0 means
/// "not set". Pure. The first of these sources that applies wins:
/// 1. Declared: the spec names the port.
/// 2. Detected: the node reports the image's EXPOSE port, or else the only port that the tasks listen on.
/// 3. Last known: until the node reports, the port that was detected before a scale to zero.</summary>
public static class TargetPorts
{
    /// <summary>Cached per immutable task map, so that a pass over a service's tasks takes linear time.</summary>
    private static readonly ConditionalWeakTable<SortedMap<ServiceTask>, ILookup<ulong, int>> ListeningByRevision = [];

    public static bool IsNeeded(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec).Any(static route => route.Port == 0);

    public static bool NeedsDetection(ServiceSpec spec) => IsNeeded(spec) && Declared(spec) == 0;

    /// <summary>Chooses what the detected port of a revision's tasks is used for.</summary>
    public static PortDetection DetectionOf(Service? service, ulong revision)
    {
        if (service is null || GatewayOptions.Domains.Of(service.Spec).IsEmpty)
            return PortDetection.None;
        if (!NeedsDetection(service.Spec))
            return PortDetection.Observed; // not for routing, only to diagnose a wrongly declared port
        // Both remaining modes route to the detected port. Required also keeps a task starting until it has one.
        // A rollback does not require a port, because it must also restore tasks whose port was always ambiguous.
        var isUpdating = service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused };
        return isUpdating && revision == service.TemplateRevision ? PortDetection.Required : PortDetection.Reported;
    }

    /// <summary>A task does not wait for the detection if its revision has a last known port.</summary>
    public static PortDetection DetectionOf(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service && LastKnown(state, service, task.Revision) > 0
            ? PortDetection.Observed
            : DetectionOf(state.Service(task.ServiceId), task.Revision);

    /// <summary>The declared ports that receive requests from the proxy.</summary>
    public static ImmutableArray<int> AllDeclared(ServiceSpec spec)
    {
        if (!GatewayOptions.Domains.IsSet(spec) && !HttpOptions.Ports.IsSet(spec))
            return [];
        var routePorts = GatewayOptions.Domains.Of(spec).Select(route => route.Port)
            .Append(IsNeeded(spec) ? Declared(spec) : 0);
        var httpPorts = HttpOptions.Ports.Of(spec).Select(OptionTypes.ParsePort);
        return [.. routePorts.Concat(httpPorts).Where(port => port > 0).Distinct()];
    }

    /// <summary>The ports on which a new task should listen before it receives requests.</summary>
    public static ImmutableArray<int> Expected(StateSnapshot state, Service service)
    {
        var ports = AllDeclared(service.Spec).Append(LastKnown(state, service, service.TemplateRevision));
        return [.. ports.Union(AuthServers.PortsOf(state, service.Id)).Where(port => port > 0)];
    }

    /// <summary>The port to save when scaling to zero, so that the next request does not wait for detection.</summary>
    /// <returns>null unless the port is known only from the sockets of the current tasks</returns>
    public static LastKnownPort? PortToCache(StateSnapshot state, Service service) =>
    (
        from task in state.TasksOf(service.Id).Values
        where task.Revision == service.TemplateRevision && task.Status is { IsServing: true, Detected.Exposed: 0 }
        let port = Detected(state, task)
        where port > 0 && NeedsDetection(service.Spec)
        select new LastKnownPort { Revision = task.Revision, Port = port }).FirstOrDefault();

    /// <returns>0 if the spec does not determine the port</returns>
    public static int Declared(ServiceSpec spec) =>
        GatewayOptions.Port.Of(spec)
        ?? SinglePortOf(HttpOptions.Ports.Of(spec).Select(OptionTypes.ParsePort))
        ?? SinglePortOf((spec.Endpoint?.Ports ?? []).Where(port => port.Protocol == PortProtocol.Tcp)
            .Select(port => (int)port.Target))
        ?? 0;

    /// <returns>why an update must be refused: its only published port would take the domains from another port,
    /// although the tasks serve both. Otherwise null</returns>
    public static string? TakeoverProblem(StateSnapshot state, Service next)
    {
        if (!IsNeeded(next.Spec) || next.UpdateStatus?.State == UpdateState.RollbackStarted
            || state.Service(next.Id) is not { } old || !NeedsDetection(old.Spec)
            || GatewayOptions.Port.IsSet(next.Spec) || HttpOptions.Ports.IsSet(next.Spec))
            return null;
        var published = Declared(next.Spec);
        var present = state.TasksOf(old.Id).Values
            .Where(task => task.Status.IsServing && task.Status.Detected?.Listening.Contains(published) == true)
            .Select(task => Of(state, old, task)).FirstOrDefault(port => port > 0 && port != published);
        return present == 0 ? null : $"the domains of {next.Spec.Name} would move from port {present} to the published "
            + $"port {published}: state their port with {GatewayOptions.Port.Flag} (label {GatewayOptions.Port.Label})";
    }

    /// <returns>0 if the port is not needed, unknown or ambiguous</returns>
    public static int Of(StateSnapshot state, ServiceTask task) =>
        state.Service(task.ServiceId) is { } service ? Of(state, service, task) : 0;

    public static int Of(StateSnapshot state, Service service, ServiceTask task)
    {
        if (!IsNeeded(service.Spec))
            return 0;
        if (task.Revision != service.TemplateRevision)
            return OfOutdatedTask(state, service, task);
        var declared = Declared(service.Spec);
        if (declared > 0)
            return declared;
        return task.Status.Detected is null ? LastKnown(state, service, task.Revision) : Detected(state, task);
    }

    private static int OfOutdatedTask(StateSnapshot state, Service service, ServiceTask task)
    {
        var oldSpec = EffectiveSpecs.NewestSpecOf(state, service.Id, task.Revision); // the last with this task template
        int[] byPriority =
        [
            Declared(oldSpec), Detected(state, task), Declared(service.Spec),
            .. GatewayOptions.Domains.Of(oldSpec).Select(route => route.Port),
        ];
        return Array.Find(byPriority, port => port > 0);
    }

    /// <summary>An update may change a program and its port together, so old tasks keep their ports. A route that is
    /// moving to another service (one of the <c>FormerRoutes</c>) keeps its old port on up-to-date tasks too.</summary>
    /// <param name="service">with a spec that still includes the moving routes</param>
    /// <returns>overrides for the routes whose current port or TLS setting would be wrong for this task</returns>
    public static ImmutableArray<RouteTarget> RouteOverridesOf(StateSnapshot state, Service service, ServiceTask task)
    {
        var hasOnlyCurrentPorts = task.Revision == service.TemplateRevision && service.FormerRoutes is null;
        if (hasOnlyCurrentPorts || !GatewayOptions.Domains.IsSet(service.Spec))
            return [];
        var oldSpec = EffectiveSpecs.NewestSpecOf(state, service.Id, task.Revision);
        if (!GatewayOptions.Domains.IsSet(oldSpec) || ReferenceEquals(oldSpec, service.Spec))
            return [];
        var (routes, oldRoutes) = (GatewayOptions.Domains.Of(service.Spec), GatewayOptions.Domains.Of(oldSpec));
        var portInferredFromOldSpec = Of(state, service with { Spec = oldSpec }, task);
        var targets = ImmutableArray.CreateBuilder<RouteTarget>();
        foreach (var route in routes)
        {
            if (EarlierRouteOf(route, routes, oldRoutes) is not { } oldRoute)
                continue;
            var oldPort = oldRoute.Port > 0 ? oldRoute.Port : portInferredFromOldSpec;
            var usedTls = UsesTls(oldSpec, oldRoute);
            var currentPort = route.Port > 0 ? route.Port : Of(state, service, task);
            if (oldPort > 0 && (oldPort != currentPort || usedTls != UsesTls(service.Spec, route)))
                targets.Add(new() { Host = route.Host, Path = route.Path, Port = oldPort, UsesTls = usedTls });
        }
        return targets.ToImmutable();

        static bool UsesTls(ServiceSpec spec, HttpRoute route) =>
            RouteOptions.BackendTls.Read(RouteOverrides.LabelsAt(spec, route.Host, route.Path));
    }

    /// <summary>Finds the earlier route whose port the old tasks use for this route. The first match wins:
    /// 1. The route with the same name, which is its host and path.
    /// 2. The earlier version of a route that now has the same port. If a=80 becomes a=90,b=90, then b matches a=80.
    /// 3. Any route, if the earlier and the current routes each use only one port.</summary>
    /// <returns>null for an added port, as for b if a=80 becomes a=80,b=90; old tasks may listen on it too</returns>
    public static HttpRoute? EarlierRouteOf(
        HttpRoute route, ImmutableArray<HttpRoute> routes, ImmutableArray<HttpRoute> earlier)
    {
        var byName = earlier.ToLookup(GatewayOptions.NameOf);
        var samePort = routes.Where(other => other.Port == route.Port).ToList();
        var named = samePort.Prepend(route).SelectMany(other => byName[GatewayOptions.NameOf(other)]).FirstOrDefault();
        var haveOnePort = samePort.Count == routes.Length
            && SinglePortOf(earlier.Select(other => other.Port)) is not null;
        return named ?? (haveOnePort ? earlier[0] : null);
    }

    /// <summary>Merges the ports of the revision's running tasks, because a task may be scanned too early.</summary>
    private static IEnumerable<int> ListeningPorts(StateSnapshot state, ServiceTask task) =>
        ListeningByRevision.GetValue(state.TasksOf(task.ServiceId), static tasks => tasks.Values
            .Where(t => t.Status.State == TaskState.Running)
            .SelectMany(t => (t.Status.Detected?.Listening ?? []).Select(port => (t.Revision, Port: port)))
            .Distinct().Order()
            .ToLookup(pair => pair.Revision, pair => pair.Port))[task.Revision];

    private static int LastKnown(StateSnapshot state, Service service, ulong revision) =>
        state.AutoscalerOf(service.Id)?.Port is { } last && last.Revision == revision && NeedsDetection(service.Spec)
            ? last.Port
            : 0;

    private static int Detected(StateSnapshot state, ServiceTask task) => task.Status.Detected switch
    {
        null => 0,
        { Exposed: > 0 } detected => detected.Exposed,
        _ => SinglePortOf(ListeningPorts(state, task)) ?? 0,
    };

    private static int? SinglePortOf(IEnumerable<int> ports) =>
        ports.Distinct().Take(2).ToArray() is [var only] ? only : null;
}
