using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Published ports and routes that bypass a login or an allow-list. Pure.</summary>
internal static class BypassProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state)
    {
        foreach (var service in state.Services.Values.Where(service => GatewayOptions.Domains.IsSet(service.Spec)))
        {
            foreach (var found in UnprotectedPorts.Of(state, service).Where(found => found.IsCertain))
                yield return Of(service, $"{found.Port.Target}", Describe(service, found));
            foreach (var found in UnprotectedRoutes.Of(state, service))
                yield return Of(service, found.Name, Describe(found));
        }
    }

    public static Finding Describe(Service service, UnprotectedPort found)
    {
        var (port, exception) = (found.Port, GatewayOptions.UnprotectedPorts);
        var name = port.Published > 0 ? $"published port {port.Published}" : $"the port published for {port.Target}";
        var isInferred = TargetPorts.HasRouteWithoutPort(service.Spec) && !GatewayOptions.Port.IsSet(service.Spec);
        return new(Severity.Warn, RouteProblems.Check,
            $"{name} of service {service.UniqueName} {(found.IsCertain ? "bypasses" : "may bypass")} the "
                + $"{NameOf(found.Rule)} of its domains",
            "only the gateway enforces that rule, so everybody who reaches the port gets in",
            "remove the published port, or publish it only on 127.0.0.1 (mode=host,host_ip=127.0.0.1). "
                + (isInferred ? $"If the domains use another port, set the label {GatewayOptions.Port.Label}. " : "")
                + $"To leave it open to everybody, add the label {exception.Label}={port.Target}");
    }

    public static Finding Describe(UnprotectedRoute found)
    {
        var (service, statement) = (found.Service, new RouteOverride(found.Name, "", found.Rule, Text: null));
        return new(Severity.Warn, RouteProblems.Check,
            $"route {found.Name} of service {service.UniqueName} bypasses the {NameOf(found.Rule)} of service "
                + found.Protector.UniqueName,
            "a request passes only the rules of the service with the longest matching route",
            $"give {service.Spec.Name} the label {found.Rule.Label} too. To leave the route without that rule, add "
                + $"'{statement}' to its label {RouteOptions.Overrides.Label}");
    }

    private static Problem Of(Service service, string detail, Finding finding) =>
        Problem.Of(ProblemKind.Bypass, service, finding) with { Subject = $"{service.UniqueName}/{detail}" };

    private static string NameOf(ServiceOption rule) => rule == GatewayOptions.AllowedClients ? "allow-list" : "login";
}
