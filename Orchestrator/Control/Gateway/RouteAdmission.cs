namespace Orchestrator.Control.Gateway;

/// <param name="IsConflict">another service or container already uses the route or port</param>
/// <param name="Owner">the name of the conflicting service; null unless it is in the same namespace</param>
public sealed record RouteRejection(string Message, bool IsConflict = false, string? Owner = null);

/// <summary>Validates a service's domains and HTTP options for the gateway, the built-in ingress proxy. Pure.</summary>
public static class RouteAdmission
{
    /// <summary>Browsers stop after about 20 redirects.</summary>
    private const int MaxRedirects = 10;

    /// <param name="service">the new or updated service, with resolved networks and secrets</param>
    public static RouteRejection? Check(StateSnapshot state, Service service)
    {
        var (spec, old) = (service.Spec, state.AllNamespaces.Service(service.Id));
        // Errors in the spec itself come before conflicts with other services.
        var invalid = GatewayRules.Problem(spec) ?? NetworkProblem(state, spec)
            ?? DomainSecrets.BasicAuthProblem(state, spec, old?.Spec) ?? DomainProblem(state, service, old);
        if (invalid is not null)
            return new(invalid);
        var gateway = GatewayPorts.PlacementOf(state);
        // The first domain starts the gateway, whose host ports must then be free.
        if (GatewayOptions.Domains.IsSet(spec) && !RouteIndex.HasRoutes(state)
            && GatewayNodes.HostPortConflict(state, gateway, state.Nodes.Values) is { } taken)
            return new(taken, IsConflict: true);
        return RouteIndex.NeedsConflictCheck(old, service, gateway) ? CheckRoutes(state, service) : null;
    }

    /// <summary>Checks a stored service: in older records, these labels were not validated.</summary>
    /// <returns>why the service would be rejected today, or null</returns>
    public static string? StoredProblem(StateSnapshot state, Service service) =>
        GatewayRules.InvalidLabels(service.Spec.Labels).FirstOrDefault() ?? GatewayRules.Problem(service.Spec)
        ?? NetworkProblem(state, service.Spec) ?? CheckRoutes(state, service)?.Message;

    public static string? NetworkProblem(StateSnapshot state, ServiceSpec spec) =>
        !spec.Template.Networks.IsEmpty && GatewayRules.UsesProxy(spec) && state.NetworksOf(spec).IsEmpty
            ? "--domain and --http-port require an overlay network, because the proxy cannot reach tasks on the "
                + "networks of other drivers: add one with --network"
            : PortProblem(state, spec);

    /// <returns>why the gateway cannot use these ports and nodes, or null</returns>
    public static string? GatewayPlacementConflict(StateSnapshot state, GatewayPlacement gateway)
    {
        if (!RouteIndex.HasRoutes(state))
            return null;
        if (RouteIndex.Of(state).PublishersOf(gateway).FirstOrDefault() is not { } other)
            return GatewayNodes.HostPortConflict(state, gateway, state.Nodes.Values);
        var owner = other is StandaloneContainer found ? $"container {found.Name}" : $"service {other.UniqueName}";
        return $"the gateway needs port {GatewayPorts.CollisionOf(other, gateway)}, but {owner} publishes it: remove "
            + "the published port first, or choose another port";
    }

    /// <summary>A domain without a port goes to the only published port, if there is one. So publishing another port
    /// of the program, such as its admin port, would take the domain away from the detected port.</summary>
    /// <returns>why the update is refused, or null</returns>
    public static string? PortTakeoverProblem(StateSnapshot state, Service next)
    {
        if (next.UpdateStatus?.State == UpdateState.RollbackStarted || state.Service(next.Id) is not { } old)
            return null;
        var statesPort = GatewayOptions.Port.IsSet(next.Spec) || HttpOptions.Ports.IsSet(next.Spec);
        if (statesPort || !TargetPorts.HasRouteWithoutPort(next.Spec) || !TargetPorts.NeedsDetection(old.Spec))
            return null;
        var published = TargetPorts.Declared(next.Spec);
        var detected = state.TasksOf(old.Id).Values
            .Where(task => task.Status.IsServing && task.Status.Detected?.Listening.Contains(published) == true)
            .Select(task => TargetPorts.Of(state, old, task)).FirstOrDefault(port => port > 0 && port != published);
        return detected == 0 ? null : $"the domains of {next.Spec.Name} would move from port {detected} to the "
            + $"published port {published}: state their port with {GatewayOptions.Port.Flag} "
            + $"(label {GatewayOptions.Port.Label})";
    }

    private static string? DomainProblem(StateSnapshot state, Service service, Service? old) =>
        GatewayOptions.Domains.IsSet(service.Spec)
            ? DomainPages.Problem(state, service.Spec, old?.Spec) ?? AuthServers.Validate(state, service, old)
            : null;

    private static string? PortProblem(StateSnapshot state, ServiceSpec spec)
    {
        if (!GatewayOptions.Domains.IsSet(spec))
            return null;
        var port = GatewayPorts.CollisionOf(spec.Endpoint?.Ports ?? [], GatewayPorts.PlacementOf(state));
        return port == 0 ? null : $"a service with a domain cannot publish port {port}, which the gateway uses: remove "
            + "the published port, and set --domain-port to its target";
    }

    private static RouteRejection? CheckRoutes(StateSnapshot state, Service service)
    {
        // A wildcard like *.com would block all other namespaces, so only the default one (stored as "") may use it.
        if (service.Namespace.Length > 0 && GatewayOptions.RoutesOf(service.Spec)
            .FirstOrDefault(route => route.Host.Split('.') is ["*", _]) is { } broad)
            return new($"the wildcard {broad.Host} covers a whole top-level domain, which only the namespace "
                + $"{Namespaces.Default} may do: use a wildcard such as *.{service.Namespace}{broad.Host[1..]}");
        var index = RouteIndex.Of(state);
        if (index.ConflictOf(service, GatewayPorts.PlacementOf(state)) is { } conflict)
            return Describe(state, service, conflict);
        return RedirectLoopOf(index, service) is { } loop ? new(loop) : null;
    }

    private static RouteRejection Describe(StateSnapshot state, Service service, RouteConflict conflict)
    {
        var other = conflict.Other as Service;
        var name = other is not null && other.Namespace == service.Namespace ? other.Spec.Name : null;
        var owner = name is not null ? $"service {name}" : DescribeOwner(state, service, conflict);
        var gateway = GatewayPorts.PlacementOf(state);
        var (nodes, alternative) = gateway.Constraints.IsEmpty
            ? ("every node", "move the gateway to other ports or nodes (see swarmnet gateway update --help)")
            : ("the gateway's nodes", "publish the port with mode=host on the other nodes");
        return new(conflict.Kind switch
        {
            RouteConflictKind.SameRoute => $"route {conflict.Subject} is already in use by {owner}: remove it from "
                + "that service first, or use another host or path",
            RouteConflictKind.OtherNamespace => $"domain {conflict.Subject} is, or overlaps with, a domain of another "
                + "namespace: a host belongs to one namespace, so use another one or ask an administrator",
            RouteConflictKind.OtherTlsMode => $"host {conflict.Subject} is shared with {owner}, which has --domain-tls "
                + $"{GatewayOptions.Tls.TextIn(other!.Spec) ?? GatewayOptions.Tls.Default}: use the same mode, or "
                + "remove the host from the other services before you change it",
            RouteConflictKind.OtherPublishesPort => $"domains need ports {gateway.HttpPort} and {gateway.HttpsPort} "
                + $"of {nodes}, but {owner} publishes port {GatewayPorts.CollisionOf(conflict.Other, gateway)}: give "
                + $"it a domain or another port instead, or {alternative}",
            RouteConflictKind.OtherHasDomain => $"port '{GatewayPorts.CollisionOf(service, gateway)}' is already in "
                + $"use by the gateway, because {owner} has a domain: use --domain instead, publish another port, or "
                + alternative,
        }, IsConflict: true, name);
    }

    /// <summary>Only a service of the default namespace learns the name of a conflicting container.</summary>
    private static string DescribeOwner(StateSnapshot state, Service service, RouteConflict conflict)
    {
        if (conflict.Other is not StandaloneContainer container)
            return "a service of another namespace";
        return service.Namespace.Length > 0
            ? "a standalone container"
            : $"container {container.Name} on node {state.Node(container.NodeId)?.Description.Hostname}";
    }

    /// <summary>Follows each redirect as a request for <c>/</c> would, also through other services.</summary>
    private static string? RedirectLoopOf(RouteIndex index, Service service)
    {
        if (!GatewayOptions.Redirects.IsSet(service.Spec))
            return null;
        var rootRoutes = GatewayOptions.RoutesOf(service.Spec).Where(route => route.Path.Length == 0)
            .ToDictionary(route => route.Host, StringComparer.Ordinal);
        foreach (var start in GatewayOptions.RoutesOf(service.Spec).Where(route => route.RedirectTo.Length > 0))
        {
            List<HttpRoute> chain = [start];
            for (var next = Match(start.RedirectTo); next is { RedirectTo.Length: > 0 }; next = Match(next.RedirectTo))
            {
                if (chain.Contains(next) || chain.Count == MaxRedirects)
                    return $"--domain-redirect {start.Host} leads to {start.RedirectTo} and from there into a loop, or "
                        + $"through more than {MaxRedirects} redirects: redirect to a host that a service serves";
                chain.Add(next);
            }
        }
        return null;

        // The route for "/" of a host: an exact name wins over a wildcard, and the new spec over the stored routes.
        HttpRoute? Match(string host) =>
            Exact(host) ?? (host.Split('.', 2) is [_, var parent] ? Exact($"*.{parent}") : null);

        HttpRoute? Exact(string host) => rootRoutes.GetValueOrDefault(host)
            ?? (index.OwnerOf(host, "") is { } other && other.Id != service.Id
                ? GatewayOptions.RoutesOf(other.Spec).First(route => route.Host == host && route.Path.Length == 0)
                : null);
    }
}
