using System.Net;
using System.Net.Sockets;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Gateway;

/// <summary>Checks whether services' HTTP routes work: gateway, labels, tasks, certificates and DNS.</summary>
internal static class DomainDiagnosis
{
    private const string Check = RouteProblems.Check;
    private const int MaxFindings = 20;

    public static async Task<IReadOnlyList<Finding>> RunAsync(
        ManagerContext manager, StateSnapshot state, IEnumerable<Service> services, CancellationToken ct)
    {
        Service[] withDomains = [.. services.Where(service => GatewayOptions.Domains.IsSet(service.Spec))];
        if (withDomains.Length == 0)
            return [];
        var routes = RoutesOf(state, withDomains, manager.Time.GetUtcNow());
        var hostNameFindings = await OfHostNamesAsync(manager, state, routes, ct);
        Finding[] unsorted =
        [
            .. OfGatewayNodes(new GatewayHealth(state), routes), .. OfLabels(state, withDomains), .. OfBackends(routes),
            .. OfAuthentication(state, routes), .. OnePerHost(routes).Select(OfCertificate).OfType<Finding>(),
            .. hostNameFindings.Select(pair => pair.Finding),
        ];
        var findings = unsorted.OrderByDescending(finding => finding.Severity).ToArray();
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

    /// <returns>by host, the findings that the status of a route does not show</returns>
    public static async Task<ILookup<string, string>> WarningsAsync(
        ManagerContext manager, StateSnapshot state, Service service, CancellationToken ct)
    {
        var routes = RoutesOf(state, [service], manager.Time.GetUtcNow());
        Finding[] serviceFindings = [.. OfLabels(state, [service]), .. OfAuthentication(state, routes)];
        var findings = await OfHostNamesAsync(manager, state, routes, ct);
        foreach (var route in OnePerHost(routes))
        {
            findings.AddRange(serviceFindings.Select(finding => (route.Host, finding)));
            if (route.CertificateProblem is { IsServed: true })
                findings.Add((route.Host, OfCertificate(route)!));
        }
        return findings.Where(pair => pair.Finding.Severity != Severity.Ok)
            .ToLookup(pair => pair.Host, pair => $"{pair.Finding.Summary}: {pair.Finding.Fix}");
    }

    /// <summary>The routes of a host share its DNS records and its certificate.</summary>
    private static IEnumerable<ServiceRoute> OnePerHost(ServiceRoute[] routes) => routes.DistinctBy(one => one.Host);

    private static ServiceRoute[] RoutesOf(StateSnapshot state, Service[] services, DateTimeOffset now) =>
    [
        .. from service in services
           let health = new RouteHealth(state, service, now)
           from route in HttpServices.RoutesOf(state, service)
           let usesHttp01 = route.Tls == CertificateSource.Acme
               && CertificateSources.SettingsOf(state).DnsDomainOf(route.Host) is null
           select new ServiceRoute(service, route, health.OfBackend(route), health.OfCertificate(route), usesHttp01),
    ];

    /// <summary>Whether clients and the CA can find the gateway under each name.</summary>
    private static async Task<List<(string Host, Finding Finding)>> OfHostNamesAsync(
        ManagerContext manager, StateSnapshot state, ServiceRoute[] routes, CancellationToken ct)
    {
        // Hosts without a certificate first: DNS is the most common cause.
        var addresses = await HostLookup.ResolveAsync(
            manager, routes.OrderBy(route => route.CertificateProblem is null).Select(route => route.Host), ct);
        var nodes = state.Nodes.Values.SelectMany(AddressesOf, (node, address) => (Node: node, Address: address))
            .ToLookup(pair => pair.Address, pair => pair.Node);
        var gateway = GatewayPorts.PlacementOf(state);
        List<(string Host, Finding Finding)> findings = [];
        foreach (var route in OnePerHost(routes))
        {
            var name = route.Host;
            if (addresses.TryGetValue(name, out var found))
                findings.AddRange(OfDns(route, found, nodes).Concat(OfNodes(name, found, nodes, gateway))
                    .Select(finding => (name, finding)));
            if (route is { UsesHttp01: true, CertificateProblem: not null }
                && GatewayHealth.ChallengeProblem(state) is { } problem)
                findings.Add((name, new(
                    Severity.Warn, Check, $"{name}: {problem.Cause}", "the CA's validation may fail", problem.Remedy)));
        }
        return findings;
    }

    private static IEnumerable<Finding> OfGatewayNodes(GatewayHealth gateway, ServiceRoute[] routes) => routes
        .Select(route => gateway.Of(route.Route)).OfType<RouteProblem>()
        .DistinctBy(problem => problem.Cause)
        .Select(problem => new Finding(
            Severity.Error, Check, problem.Cause, "requests may fail, and so may the CA's validation", problem.Remedy));

    private static IEnumerable<Finding> OfLabels(StateSnapshot state, Service[] services) =>
        from service in services
        let problem = RouteAdmission.StoredProblem(state, service)
        where problem is not null
        select new Finding(Severity.Error, Check, $"service {service.UniqueName}: {problem}",
            "requests may fail or reach another service",
            ServiceAdvice.Set(service, "--label-add KEY=VALUE", "valid labels", "valid annotations"));

    private static IEnumerable<Finding> OfBackends(ServiceRoute[] routes) =>
        from route in routes
        where route.BackendProblem is not null
        group route by (route.Service.UniqueName, Problem: route.BackendProblem!) into same
        select RouteProblems.OfBackend(
            [.. same.Select(item => GatewayOptions.NameOf(item.Route))], same.First().Service, same.Key.Problem);

    private static IEnumerable<Finding> OfAuthentication(StateSnapshot state, ServiceRoute[] routes) =>
        from service in routes.Select(route => route.Service).DistinctBy(service => service.Id)
        let problem = DomainSecrets.BasicAuthProblem(state, service.Spec)
        where problem is not null
        select new Finding(Severity.Error, Check, $"service {service.UniqueName}: {problem}",
            "users cannot sign in", "store a valid htpasswd file in the secret");

    private static Finding? OfCertificate(ServiceRoute route) =>
        route.CertificateProblem is { } problem ? RouteProblems.OfCertificate(route.Route, problem) : null;

    /// <summary>Never an error: NAT, load balancers, CDNs and split DNS all hide the nodes' addresses.</summary>
    private static IEnumerable<Finding> OfDns(ServiceRoute route, IPAddress[] found, ILookup<IPAddress, Node> nodes)
    {
        var name = route.Host;
        if (found.Length == 0)
            yield return new(Severity.Warn, Check, $"{name} has no address in this manager's DNS",
                "clients and the CA cannot find the gateway, unless they use another DNS",
                "create an A record with the address of a node");
        // A valid certificate from HTTP-01 shows that the CA reached the gateway under this name.
        var caReachedGateway = route is { UsesHttp01: true, CertificateProblem: null };
        foreach (var family in found.Where(address => !nodes.Contains(address)).GroupBy(item => item.AddressFamily))
        {
            var isIpv6 = family.Key == AddressFamily.InterNetworkV6;
            var record = isIpv6 ? "AAAA" : "A";
            var targets = RouteProblems.Names([.. family.Select(item => item.ToString())]);
            var summary = $"the {record} record of {name} points to {targets}, which is not a known address of a node";
            yield return caReachedGateway
                ? new(Severity.Ok, Check, $"{summary}, but the CA reached the gateway")
                : new(Severity.Warn, Check, summary,
                    (isIpv6 ? "the CA and most clients try IPv6 first; " : "")
                    + "this works only if a node has the address, or NAT, a load balancer or a CDN forwards it",
                    $"check that it leads to a node, or {(isIpv6 ? "remove" : "correct")} the {record} record");
        }
    }

    /// <summary>Checks the nodes that the name points to.</summary>
    private static IEnumerable<Finding> OfNodes(
        string name, IPAddress[] found, ILookup<IPAddress, Node> nodes, GatewayPlacement gateway)
    {
        foreach (var address in found.Where(item => nodes.Contains(item) && nodes[item].All(node => node.IsDown)))
            yield return new(Severity.Warn, Check,
                $"{name} points to {address}, but node {nodes[address].First().Description.Hostname} is down",
                "clients that choose this address may get no response", "restore the node, or remove the record");
        foreach (var address in found.Where(item => nodes.Contains(item) && !nodes[item].Any(gateway.Includes)))
            yield return new(Severity.Warn, Check,
                $"{name} points to {address}, but node {nodes[address].First().Description.Hostname} is outside the "
                + "gateway", "this works only if a proxy on that node forwards the requests",
                "point the record at a node of the gateway, which swarmnet gateway inspect lists");
    }

    private static IEnumerable<IPAddress> AddressesOf(Node node) =>
        new[] { node.Status.Address, node.Description.Networking?.DataAddress }
            .Select(text => IPAddress.TryParse(text, out var address) ? address : null).OfType<IPAddress>();

    private sealed record ServiceRoute(
        Service Service, HttpRoute Route, RouteProblem? BackendProblem, RouteProblem? CertificateProblem,
        bool UsesHttp01)
    {
        public string Host => Route.Host;
    }
}
