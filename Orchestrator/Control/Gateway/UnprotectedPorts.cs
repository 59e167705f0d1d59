using System.Net;

namespace Orchestrator.Control.Gateway;

/// <summary>A published port that leads to the same program as a route, but without the route's access rule.</summary>
/// <param name="IsCertain">false if the route's port is neither declared nor detected, so it may be this one</param>
public sealed record UnprotectedPort(PortConfig Port, ServiceOption Rule, bool IsCertain);

/// <summary>Finds the published ports that bypass a login or an allow-list, which only the gateway enforces. Pure.
/// </summary>
public static class UnprotectedPorts
{
    /// <summary>The ports of a write that the stored service does not have in that condition.</summary>
    /// <param name="state">before the write</param>
    public static IEnumerable<UnprotectedPort> OpenedBy(StateSnapshot state, Service next)
    {
        var stored = state.Service(next.Id) is { } old ? Of(state, old) : [];
        return Of(state, next).ExceptBy(stored.Select(IdentityOf), IdentityOf);

        static (PortConfig, ServiceOption) IdentityOf(UnprotectedPort found) =>
            (found.Port with { Name = "", Mode = PublishMode.Ingress }, found.Rule);
    }

    /// <param name="state">supplies the ports that the tasks of the stored service were detected to use</param>
    public static IEnumerable<UnprotectedPort> Of(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        var published = (spec.Endpoint?.Ports ?? []).Where(port => IsOpen(spec, port)).ToList();
        if (published.Count == 0)
            return [];
        var inferred = TargetPorts.NeedsDetection(spec)
            ? TargetPorts.DetectedOf(state, service.Id)
            : [TargetPorts.Declared(spec)];
        return from route in GatewayOptions.Domains.Of(spec)
               let targets = route.Port > 0 ? [route.Port] : inferred
               from rule in AccessRules.AccessOptions
               where HasRule(spec, route, rule)
               from port in published
               where targets.Length == 0 || targets.Contains((int)port.Target)
               select new UnprotectedPort(port, rule, IsCertain: targets.Length > 0);
    }

    /// <summary>Skips the paths that a longer route of the service takes, which may lead to another port.</summary>
    private static bool HasRule(ServiceSpec spec, HttpRoute route, ServiceOption rule) =>
        RouteOverrides.PathsUnder(spec, route.Path).Any(path =>
            RouteOverrides.LabelsAt(spec, route.Host, path).ContainsKey(rule.Label)
            && !RouteNames.Longer(route, path).Intersect(RouteNames.Of(spec)).Any());

    /// <summary>Any address but a loopback one may be public.</summary>
    private static bool IsOpen(ServiceSpec spec, PortConfig port) => port.Protocol == PortProtocol.Tcp
        && !(IPAddress.TryParse(port.HostIp, out var address) && IPAddress.IsLoopback(address))
        && !GatewayOptions.UnprotectedPorts.Of(spec).Any(stated => OptionTypes.ParsePort(stated) == port.Target);
}
