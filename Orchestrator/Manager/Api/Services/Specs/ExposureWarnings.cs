using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns about changes to a service's access restrictions: its network policy, and the access rules
/// (authentication and allow-lists) and certificates of its HTTP routes. Pure.</summary>
internal static class ExposureWarnings
{
    /// <summary>Also names the rules whose value changes, because the user has not typed the earlier one.</summary>
    public static IEnumerable<string> OfRollback(ServiceSpec spec, StateSnapshot state) => Of(spec, state).Concat(
        from option in ChangedOptions(state.ServiceNamed(spec.Name)?.Spec ?? spec, spec, AccessRules.AccessOptions)
        where RouteOverrides.ScopesOf(spec).Any(scope => LostAccessRule.IsSetAt(spec, scope, option))
        select $"{spec.Name} returns to an earlier {option.Flag}: check who may access its domains now");

    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static List<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        List<string> warnings = [.. NetworkPolicyChecks.Warnings(spec, state), .. BypassedRules.Of(spec, state)];
        if (!GatewayOptions.Domains.IsSet(spec))
            return warnings;
        warnings.AddRange(BypassedRules.OfCertificates(spec, state));
        if (state.ServiceNamed(spec.Name) is { } old)
            warnings.AddRange(OfUpdate(state, old, spec).OfType<string>());
        return warnings;
    }

    private static string?[] OfUpdate(StateSnapshot state, Service old, ServiceSpec spec) =>
    [
        .. OfUncoveredHosts(state, old.Spec, spec),
        OfDisconnectedGateway(state, old.Spec, spec),
        OfPendingRoute(old, spec),
        .. LostAccessRule.Warnings(old.Spec, spec),
        .. BypassedRules.OfRenamedHosts(old.Spec, spec),
        .. OfRulesOfOldTasks(state, old, spec),
    ];

    /// <summary>An earlier update has dropped these rules, but the gateway still enforces them for old tasks.</summary>
    private static IEnumerable<string> OfRulesOfOldTasks(StateSnapshot state, Service old, ServiceSpec spec) =>
        LostAccessRule.Warnings(new BackendRouting(state, old).Union.Spec, spec)
            .Except(LostAccessRule.Warnings(old.Spec, spec)).OfType<string>()
            .Select(warning => $"{warning}, as soon as the tasks that ran behind that rule have stopped");

    private static IEnumerable<string> OfUncoveredHosts(StateSnapshot state, ServiceSpec stored, ServiceSpec spec) =>
        from host in GatewayOptions.Certificates.IsSet(spec) ? CertificateSources.HostsOf(spec) : []
        where UserCertificates.Covers(state, stored, host) && !UserCertificates.Covers(state, spec, host)
        select $"the new certificates of {spec.Name} are not valid for {host}, unlike the present ones";

    /// <summary>For the clients that do not wait for the gateways.</summary>
    private static string? OfDisconnectedGateway(StateSnapshot state, ServiceSpec stored, ServiceSpec spec)
    {
        if (!ChangedOptions(stored, spec, AccessRules.AccessOptions).Any())
            return null;
        return state.Nodes.Values.Where(node => !node.IsReady && node.Description.Networking is not null)
            .Select(node => $"node {node.Description.Hostname} is not connected: if its gateway still runs, that "
                + "keeps the earlier access rules until the node is back").FirstOrDefault();
    }

    /// <summary>A pending route is one that the service takes over from another service once it is ready. Until then,
    /// the other service gets the requests, so new rules have no effect on them.</summary>
    private static string? OfPendingRoute(Service old, ServiceSpec spec)
    {
        if (old.PendingRoutes is not [var route, ..]
            || !ChangedOptions(old.Spec, spec, [.. AccessRules.AccessOptions, RouteOptions.MaintenancePage]).Any())
            return null;
        return $"{spec.Name} has not taken over {route}, whose present service keeps its own rules until "
            + "then: repair the deployment, or roll the stack back";
    }

    /// <summary>The options whose value differs for the whole service, or for one of its hosts or paths.</summary>
    private static IEnumerable<ServiceOption> ChangedOptions(
        ServiceSpec stored, ServiceSpec spec, IEnumerable<ServiceOption> options) =>
        options.Where(option => option.TextIn(stored) != option.TextIn(spec)
            || !RouteOptions.Overrides.Of(stored).Where(item => item.Option == option)
                .SequenceEqual(RouteOptions.Overrides.Of(spec).Where(item => item.Option == option)));
}
