namespace Orchestrator.Control.Gateway;

/// <summary>The nodes that a command waits for after it may have narrowed the access to some services. Pure.</summary>
public static class EnforcingNodes
{
    /// <summary>Every node enforces lists of callers, but only the gateway's nodes enforce the rules of domains.
    /// </summary>
    public static List<Node> Of(StateSnapshot state, List<Service> services)
    {
        if (services.Exists(service => NetworkPolicyOptions.AllowFrom.IsSet(service.Spec)))
            return [.. state.Nodes.Values];
        return services.Exists(service => HasRules(service.Spec) || HasLostRoute(service))
            ? [.. state.Nodes.Values.Where(GatewayPorts.PlacementOf(state).Includes)]
            : [];

        static bool HasRules(ServiceSpec spec) => GatewayOptions.Domains.IsSet(spec) && AccessRules.Of(spec).Any();

        bool HasLostRoute(Service service) =>
            service.PreviousRevision is { } number && state.AllNamespaces.Revision(service.Id, number) is { } previous
            && RouteNames.Of(previous.Spec).Except(RouteNames.Of(service.Spec)).Any();
    }
}
