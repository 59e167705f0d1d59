using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Builds a service's routes while a domain moves between two services in several API calls, which is a
/// <see cref="DomainCutover"/>. Until the service that is to own the domain has claimed it, the previous domains stay
/// in effect. After that, proxies hold the new owner's requests until one of its tasks listens. Pure.</summary>
internal static class CutoverRoutes
{
    /// <param name="before">the service's routes in the previous route table</param>
    public static ServiceRoutes Of(DomainCutoverPhase phase, StateSnapshot state, ServiceId id, ServiceRoutes before)
    {
        var current = ServiceRoutes.Of(state, id, before) ?? ServiceRoutes.None;
        var next = phase switch
        {
            DomainCutoverPhase.AwaitingOwner => KeepPreviousDomains(current, before, state),
            DomainCutoverPhase.AwaitingTask => HoldRequests(current, state),
        };
        next = next with { Service = ServiceRoutes.ReuseUnchanged(before.Service, next.Service) };
        return next.IsSameAs(before) ? before : next;
    }

    private static ServiceRoutes HoldRequests(ServiceRoutes current, StateSnapshot state)
    {
        if (current.Service is not { Http: { } http } service)
            return current;
        var hold = ActivationOptions.HoldPolicyOf(state.Service(service.Id)!.Spec, isInterrupted: true);
        return current with { Service = service with { Http = http with { Hold = hold } } };
    }

    /// <summary>Takes the domains, with their access rules, certificates and target ports, from the previous routes.
    /// Everything else, such as the list of tasks, is current.</summary>
    private static ServiceRoutes KeepPreviousDomains(ServiceRoutes current, ServiceRoutes before, StateSnapshot state)
    {
        var service = current.Service;
        // A removed service keeps no addresses or ports, because another service may already have them.
        if (service is null && before.Service is not null)
            service = before.Service with { Endpoints = [], Ports = [] };
        if (service is null)
            return current;
        var http = WithPreviousRoutes(current.Service?.Http ?? new HttpService(), before.Service?.Http);
        var hadDomains = !http.Routes.IsEmpty; // otherwise the tasks have no previous target ports to keep
        var tasks = current.Tasks.Values.Select(task => WithPreviousTarget(task, before, state));
        return current with
        {
            Service = service with { Http = http },
            Tasks = hadDomains ? ServiceRoutes.ReuseUnchanged(before.Tasks, [.. tasks]) : current.Tasks,
            IsClusterWide = true, // every node forwards the traffic for domains, so every node needs these routes
            Certificates = before.Certificates,
            IndexPrefixes = before.IndexPrefixes, // the host names and secrets that those routes depend on
        };
    }

    private static HttpService WithPreviousRoutes(HttpService current, HttpService? before)
    {
        if (before is not { Routes.IsEmpty: false })
            return current with { Routes = [], Revisions = [] };
        return before with
        {
            MeshPorts = current.MeshPorts, IsAuthServer = current.IsAuthServer, Hold = current.Hold ?? before.Hold,
        };
    }

    private static RoutedTask WithPreviousTarget(RoutedTask task, ServiceRoutes before, StateSnapshot state)
    {
        if (!before.Tasks.TryGetValue(task.Id.Value, out var previous))
            return task;
        // The tasks of a removed service serve its domains until the cutover ends.
        var stored = state.Task(task.Id)!;
        var staysReady = state.Service(stored.ServiceId) is null && previous.IsReady && stored.Status.IsServing;
        return task with
        {
            HttpPort = previous.HttpPort > 0 ? previous.HttpPort : task.HttpPort, IsReady = task.IsReady || staysReady,
        };
    }
}
