using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns about changes to a service's access restrictions, including those made by a rollback.</summary>
internal static class ExposureWarnings
{
    /// <summary>Also names the rules whose value changes, because the user has not typed the earlier one.</summary>
    public static IEnumerable<string> OfRollback(ServiceSpec spec, StateSnapshot state) => Of(spec, state).Concat(
        from option in ChangedOptions(state.ServiceNamed(spec.Name)?.Spec ?? spec, spec, AccessRules.AccessOptions)
        where RouteOverrides.ScopesOf(spec).Any(scope => HasOptionAt(spec, scope, option))
        select $"{spec.Name} returns to an earlier {option.Flag}: check who may access its domains now");

    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<string> Of(ServiceSpec spec, StateSnapshot state)
    {
        // BypassedRules finds new routes whose requests bypass the login or allow-list of an existing route.
        foreach (var warning in NetworkPolicyChecks.Warnings(spec, state).Concat(BypassedRules.Of(spec, state)))
            yield return warning;
        if (NetworkPolicyChecks.OlderNodeWarning(spec, state) is { } older)
            yield return older;
        if (!GatewayOptions.Domains.IsSet(spec))
            yield break;
        foreach (var warning in BypassedRules.OfNewRules(spec, state).Concat(BypassedRules.OfCertificates(spec, state)))
            yield return warning;
        if (state.ServiceNamed(spec.Name) is not { Spec: var stored } service)
            yield break;
        foreach (var host in GatewayOptions.Certificates.IsSet(spec) ? CertificateSources.HostsOf(spec) : [])
            if (UserCertificates.Covers(state, stored, host) && !UserCertificates.Covers(state, spec, host))
                yield return $"the new certificates of {spec.Name} are not valid for {host}, unlike the present ones";
        if (ChangedOptions(stored, spec, AccessRules.AccessOptions).Any()
            && state.Nodes.Values.FirstOrDefault(node => !node.IsReady && node.Description.Networking is not null)
                is { } unreachable)
            yield return $"node {unreachable.Description.Hostname} is not connected: if its gateway still runs, that "
                + "keeps the earlier access rules until the node is back";
        if (service.PendingRoutes is [var pending, ..]
            && ChangedOptions(stored, spec, [.. AccessRules.AccessOptions, RouteOptions.MaintenancePage]).Any())
            yield return $"{spec.Name} has not taken over {pending}, whose present service keeps its own rules until "
                + "then: repair the deployment, or roll the stack back";
        if (ChangedOptions(stored, spec, [GatewayOptions.StripPrefix]).Any()
            && !TemplateIdentity.AreSameVersion(stored, spec)
            && GatewayOptions.Domains.Of(stored).Any(route => route.Path.Length > 0))
            yield return $"the change of {GatewayOptions.StripPrefix.Flag} also applies to the old tasks once a new "
                + "task is ready: their requests fail during the update unless they accept both paths";
        string?[] losses =
        [
            LossWarning(stored, spec, "accept every client address", GatewayOptions.AllowedClients),
            LossWarning(stored, spec, "require no login", GatewayOptions.BasicAuth, RouteOptions.ForwardAuth),
            LossWarning(stored, spec, "require no login", RouteOptions.ForwardAuth, GatewayOptions.BasicAuth),
        ];
        foreach (var loss in losses.OfType<string>().Concat(BypassedRules.OfRenamedHosts(stored, spec)))
            yield return loss;
    }

    /// <summary>Warns about the first scope (a host and path prefix) that loses the option.</summary>
    /// <param name="substitute">an option that protects equally: basic auth and forward auth both require login</param>
    private static string? LossWarning(
        ServiceSpec stored, ServiceSpec spec, string effect, ServiceOption option, ServiceOption? substitute = null)
    {
        var scopes = RouteOverrides.ScopesOf(stored).Union(RouteOverrides.ScopesOf(spec)).ToArray();
        var lostScopes = scopes.Where(LosesOption).Where(ExposesServedPath);
        if (lostScopes.Take(1).ToArray() is not [var scope])
            return null;
        // The empty scope is the whole service. Narrower scopes may still be protected by their own options.
        var area = scope is ("", "") ? "its domains" : $"the paths under {scope.Host}{scope.Path}";
        var stillProtected = scopes.Where(inner => (scope.Host.Length == 0 || inner.Host == scope.Host)
                && RouteOverrides.IsUnder(inner.Path, scope.Path) && IsProtected(inner))
            .Select(inner => inner.Host + inner.Path).ToArray();
        var exception = stillProtected.Length == 0 ? "" : $", except under {string.Join(", ", stillProtected)}";
        return $"{spec.Name} no longer has {option.Flag}: {area} {effect}{exception}";

        bool LosesOption((string Host, string Path) at) => HasOptionAt(stored, at, option) && !IsProtected(at);

        bool ExposesServedPath((string Host, string Path) at) => ServedPaths(spec, at).Any(LosesOption);

        bool IsProtected((string Host, string Path) at) =>
            HasOptionAt(spec, at, option) || HasOptionAt(spec, at, substitute ?? option);
    }

    private static IEnumerable<ServiceOption> ChangedOptions(
        ServiceSpec stored, ServiceSpec spec, IEnumerable<ServiceOption> options) =>
        options.Where(option => option.TextIn(stored) != option.TextIn(spec)
            || !RouteOptions.Overrides.Of(stored).Where(item => item.Option == option)
                .SequenceEqual(RouteOptions.Overrides.Of(spec).Where(item => item.Option == option)));

    private static bool HasOptionAt(ServiceSpec spec, (string Host, string Path) at, ServiceOption option) =>
        RouteOverrides.LabelsAt(spec, at.Host, at.Path).ContainsKey(option.Label);

    /// <summary>Intersects the scope with each route. Of two nested path prefixes, that is the longer one.</summary>
    private static IEnumerable<(string Host, string Path)> ServedPaths(
        ServiceSpec spec, (string Host, string Path) scope) =>
        from route in GatewayOptions.Domains.Of(spec)
        where scope.Host.Length == 0 || scope.Host == route.Host
        where RouteOverrides.IsUnder(route.Path, scope.Path) || RouteOverrides.IsUnder(scope.Path, route.Path)
        select (route.Host, route.Path.Length > scope.Path.Length ? route.Path : scope.Path);
}
