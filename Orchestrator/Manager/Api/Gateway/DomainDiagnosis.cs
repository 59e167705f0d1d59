using System.Net;
using System.Net.Sockets;
using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>The reasons why the domains of services do not work.</summary>
internal static class DomainDiagnosis
{
    private const string Check = "domains";
    private const int MaxFindings = 20;
    private const int MaxNamed = 5;

    /// <returns>nothing if no service has a domain</returns>
    public static async Task<IReadOnlyList<Finding>> RunAsync(
        ManagerContext manager, StateSnapshot state, IEnumerable<Service> services, CancellationToken ct)
    {
        var now = manager.Time.GetUtcNow();
        Service[] served = [.. services.Where(service => GatewayOptions.Domains.IsSet(service.Spec))];
        if (served.Length == 0)
            return [];
        ServiceRoute[] routes =
        [
            .. served.SelectMany(service =>
            {
                var health = new RouteHealth(state, service, now);
                return HttpServices.RoutesOf(state, service).Select(route =>
                    new ServiceRoute(service, route, health.OfBackend(route), health.OfCertificate(route)));
            }),
        ];
        // Hosts without a certificate first: DNS is the most common cause.
        var addresses = await HostLookup.ResolveAsync(
            manager, routes.OrderBy(route => route.Certificate is null).Select(route => route.Route.Host), ct);
        return Of(state, served, routes, addresses);
    }

    private static Finding[] Of(
        StateSnapshot state, Service[] services, ServiceRoute[] routes, Dictionary<string, IPAddress[]> addresses)
    {
        var hosts = routes.DistinctBy(route => route.Route.Host).ToArray();
        var nodes = state.Nodes.Values.SelectMany(AddressesOf, (node, address) => (Node: node, Address: address))
            .ToLookup(pair => pair.Address, pair => pair.Node);
        Finding[] findings =
        [
            .. OfNodes(state).Concat(OfLabels(state, services)).Concat(OfBackends(routes))
                .Concat(OfAuthentication(state, routes))
                .Concat(hosts.Select(OfCertificate).OfType<Finding>())
                .Concat(hosts.Where(host => addresses.ContainsKey(host.Route.Host))
                    .SelectMany(host => OfDns(host, addresses[host.Route.Host], nodes)))
                .OrderByDescending(finding => finding.Severity),
        ];
        if (findings.Length > MaxFindings)
            return
            [
                .. findings[..MaxFindings],
                new(findings[MaxFindings].Severity, Check, $"{findings.Length - MaxFindings} more findings are omitted",
                    "further routes may not work", "see swarmnet route ls -A"),
            ];
        return findings.Length > 0 ? findings : [new(Severity.Ok, Check, routes is [var only]
            ? $"{GatewayOptions.NameOf(only.Route)} is ready"
            : $"all {routes.Length} routes are ready")];
    }

    private static IEnumerable<Finding> OfNodes(StateSnapshot state) =>
        from node in state.Nodes.Values
        where node.IsReady
        let problem = ProblemOf(node, isScoped: state.Scope is not null)
        where problem is not null
        group node.Description.Hostname by problem into same
        select new Finding(Severity.Error, Check, $"the gateway has a problem on {Names([.. same])}: {same.Key}",
            "requests that DNS sends to such a node may fail, and so may the CA's validation",
            "fix the cause on the node, or remove the node's address from DNS");

    /// <param name="isScoped">the reader sees one namespace, and the proxy's error may name another one's host</param>
    private static string? ProblemOf(Node node, bool isScoped)
    {
        if (ClosedPorts.ProblemOf(node) is { } problem)
            return problem;
        if (!node.Description.Abilities.HasFlag(AgentAbilities.Gateway))
            return "the version of swarmnet there has no gateway";
        if (node.Description.Networking!.ProxyError is { Length: > 0 } error)
            return isScoped ? "the proxy reports an error, which swarmnet doctor shows to administrators" : error;
        string[] taken =
        [
            .. node.Description.Networking.TakenPorts.Where(port =>
                port.StartsWith($"tcp/{GatewayRules.HttpPort} ", StringComparison.Ordinal)
                || port.StartsWith($"tcp/{GatewayRules.HttpsPort} ", StringComparison.Ordinal)),
        ];
        return taken.Length == 0 ? null : $"its ports are taken: {string.Join(", ", taken)}";
    }

    private static IEnumerable<Finding> OfLabels(StateSnapshot state, Service[] services) =>
        from service in services
        let problem = RouteAdmission.StoredProblem(state, service)
        where problem is not null
        select new Finding(Severity.Error, Check, $"service {service.UniqueName}: {problem}",
            "requests may fail or reach another service",
            "correct the labels with swarmnet service update --label-add KEY=VALUE "
            + service.Spec.Name + Namespaces.Flag(service.Namespace));

    private static IEnumerable<Finding> OfBackends(ServiceRoute[] routes) =>
        from route in routes
        where route.Backend is not null
        group GatewayOptions.NameOf(route.Route) by (route.Service.UniqueName, Problem: route.Backend!) into same
        select new Finding(Severity.Error, Check,
            $"{Names([.. same])} of service {same.Key.UniqueName}: {same.Key.Problem.Status}", same.Key.Problem.Cause,
            same.Key.Problem.Remedy);

    private static IEnumerable<Finding> OfAuthentication(StateSnapshot state, ServiceRoute[] routes) =>
        from service in routes.Select(route => route.Service).DistinctBy(service => service.Id)
        let problem = DomainSecrets.BasicAuthProblem(state, service.Spec)
        where problem is not null
        select new Finding(Severity.Error, Check, $"service {service.UniqueName}: {problem}",
            "users cannot sign in", "store a valid htpasswd file in the secret");

    private static Finding? OfCertificate(ServiceRoute host) => host.Certificate is { } problem
        ? new Finding(
            problem.IsServed || problem.Status == RouteDto.CertificatePending ? Severity.Warn : Severity.Error, Check,
            $"{host.Route.Host}: {problem.Cause}",
            problem.Consequence ?? (problem.IsServed
                ? "HTTPS works until the current certificate expires"
                : "HTTPS clients get an error"),
            problem.Remedy)
        : null;

    /// <summary>Never an error: NAT, load balancers, CDNs and split DNS all hide the nodes' addresses.</summary>
    private static IEnumerable<Finding> OfDns(ServiceRoute host, IPAddress[] found, ILookup<IPAddress, Node> nodes)
    {
        var name = host.Route.Host;
        if (found.Length == 0)
            yield return new(Severity.Warn, Check, $"{name} has no address in this manager's DNS",
                "clients and the CA cannot find the gateway, unless they use another DNS",
                "create an A record with the address of a node");
        // A valid certificate from ACME shows that the CA reached the gateway under this name.
        var isProven = host is { Route.Tls: CertificateSource.Acme, Certificate: null };
        foreach (var family in found.Where(address => !nodes.Contains(address)).GroupBy(one => one.AddressFamily))
        {
            var isIpv6 = family.Key == AddressFamily.InterNetworkV6;
            var record = isIpv6 ? "AAAA" : "A";
            var what = $"the {record} record of {name} points to {Names([.. family.Select(one => one.ToString())])}, "
                + "which is not a known address of a node";
            yield return isProven
                ? new(Severity.Ok, Check, $"{what}, but the CA reached the gateway")
                : new(Severity.Warn, Check, what,
                    (isIpv6 ? "the CA and most clients try IPv6 first; " : "")
                    + "this works only if a node has the address, or NAT, a load balancer or a CDN forwards it",
                    $"check that it leads to a node, or {(isIpv6 ? "remove" : "correct")} the {record} record");
        }
        foreach (var address in found.Where(one => nodes.Contains(one) && nodes[one].All(node => node.IsDown)))
            yield return new(Severity.Warn, Check,
                $"{name} points to {address}, but node {nodes[address].First().Description.Hostname} is down",
                "clients that choose this address may get no response", "restore the node, or remove the record");
    }

    private static IEnumerable<IPAddress> AddressesOf(Node node) =>
        new[] { node.Status.Address, node.Description.Networking?.DataAddress }
            .Select(text => IPAddress.TryParse(text, out var address) ? address : null).OfType<IPAddress>();

    private static string Names(string[] names) => string.Join(", ", names.Take(MaxNamed))
        + (names.Length > MaxNamed ? $" and {names.Length - MaxNamed} more" : "");

    private sealed record ServiceRoute(
        Service Service, HttpRoute Route, RouteProblem? Backend, RouteProblem? Certificate);
}
