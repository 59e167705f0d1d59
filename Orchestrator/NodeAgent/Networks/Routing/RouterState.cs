using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The desired nftables rules and routes of the router: the node's network namespace that connects its tasks
/// to the VXLAN overlay and, like kube-proxy, balances virtual IPs and published ports. Rules and routes are kept as
/// text, so that states can be diffed. <see cref="RouterRules"/> has the fixed chains.</summary>
/// <param name="Chains">rules by the name of their chain in the table <c>inet sn</c>, one per line</param>
/// <param name="Elements">the elements of <see cref="RouterRules.Sets"/></param>
/// <param name="Routes">for <c>ip -batch</c>: routes, neighbours, gateways</param>
/// <param name="Forwarding">for <c>bridge -batch</c>: where frames for other routers go</param>
internal sealed record RouterState(
    SortedDictionary<string, string> Chains,
    SortedSet<RuleElement> Elements,
    SortedDictionary<string, KernelEntry> Routes,
    SortedDictionary<string, KernelEntry> Forwarding)
{
    /// <param name="view">the cluster's nodes, services and tasks, as the leader has sent them</param>
    /// <param name="networks">the networks of this node's tasks</param>
    /// <param name="published">host ports that are forwarded to this node's tasks</param>
    /// <param name="mesh">null if no connection goes through the service mesh</param>
    internal static RouterState Of(
        NetworkView view, IEnumerable<RoutedNetwork> networks, ImmutableArray<LocalPort> published, bool hasIpv6,
        MeshRedirect? mesh = null)
    {
        var ordinal = StringComparer.Ordinal;
        var state = new RouterState(new(ordinal), new(RuleElement.Order), new(ordinal), new(ordinal));
        foreach (var node in view.Nodes.Values)
            state.AddNode(node, view);
        var overlays = networks.Where(network => network.EngineDriver.Length == 0).ToDictionary(network => network.Id);
        foreach (var network in overlays.Values)
            state.AddNetwork(network);
        foreach (var task in view.Tasks.Values.Where(task => task.Node != view.Self && task.Node > 0))
            state.AddTaskRoutes(task);
        var ready = view.Tasks.Values.Where(task => task.IsReady).ToLookup(task => task.Service);
        state.AddLoadBalancing(view, ready, overlays, mesh ?? MeshRedirect.None);
        state.AddFormerAddressRedirects(view, ready);
        foreach (var port in published)
            state.AddHostPort(port);
        foreach (var routeKey in state.Routes.Keys.Where(key => !hasIpv6 && key.Contains(':')).ToArray())
            state.Routes.Remove(routeKey);
        return state;
    }

    /// <summary>Keeps the routes to removed tasks whose node still runs other tasks. That node redirects the clients of
    /// a stopping task to another task, but the redirected connections keep using the old task's address.</summary>
    /// <returns>the addresses of the kept routes</returns>
    internal HashSet<IPAddress> KeepRoutesToRemovedTasks(SortedDictionary<string, KernelEntry> before)
    {
        var hops = Routes.Values.Select(route => route.Hop).Where(hop => hop.Length > 0).ToHashSet();
        var kept = new HashSet<IPAddress>();
        foreach (var (key, route) in before)
            if (hops.Contains(route.Hop) && Routes.TryAdd(key, route))
                kept.Add(IPAddress.Parse(key.AsSpan("route ".Length)));
        return kept;
    }

    /// <returns>the commands for <c>ip -batch</c></returns>
    internal string RemoveRoutes(IEnumerable<IPAddress> addresses) => string.Concat(
        addresses.Select(address => Routes.Remove($"route {address}", out var route) ? route.Delete + "\n" : ""));

    /// <summary>Order matters: AddSynDrops appends to the services' chains; AddHttpIngress skips used ports.</summary>
    private void AddLoadBalancing(
        NetworkView view, ILookup<ServiceId, RoutedTask> ready, Dictionary<NetworkId, RoutedNetwork> overlays,
        MeshRedirect mesh)
    {
        foreach (var service in view.Services.Values)
            AddService(service, ready[service.Id], view, overlays, mesh);
        // The virtual IP of primary.SERVICE leads to the primary replica of a database.
        foreach (var vip in PrimaryRoutes.Of(view).Where(vip => overlays.ContainsKey(vip.Network)))
            AddVip(vip.Address, vip.Target is null ? "" : Dnat("", IpKeyword(vip.Address), $"{vip.Target}"));
        AddSynDrops(view);
        if (!view.Names.IsEmpty) // Kubernetes Services, which have their own virtual IPs
            AddKubernetesVips(view, overlays, mesh);
        foreach (var port in ProxyRules.GatewayPorts(view))
            AddHttpIngress(port, view);
    }

    private void AddNode(RoutedNode node, NetworkView view)
    {
        if (Ip(node.Address) is not { } address)
            return;
        Elements.Add(new RuleElement($"inet sn nodes{Family(address)}", $"{address}"));
        if (node.Number == view.Self)
            return;
        // Replies must return through the node that forwarded the request. The request's source MAC identifies that
        // node, and "node_of" maps it to a connection mark. "mac_of" maps a reply's mark to the destination MAC.
        var (number, mac) = (node.Number, OverlayAddresses.Mac(node.Number));
        var macForExternalClients = OverlayAddresses.ClientMac(number);
        var macForTasks = OverlayAddresses.CallerMac(number); // used when that node's tasks call a published port
        Elements.Add(new RuleElement("inet sn node_of", macForExternalClients, $"{number}"));
        Elements.Add(new RuleElement("inet sn node_of", macForTasks, $"{RouterRules.CallerMark + number}"));
        Elements.Add(new RuleElement($"{MacRewriter.Table} mac_of", $"{number}", mac));
        foreach (var hop in new[] { OverlayAddresses.NextHop4(number), OverlayAddresses.NextHop6(number) })
            Routes[$"neigh {hop}"] = new KernelEntry(
                $"neigh replace {hop} lladdr {mac} dev vx0 nud permanent", $"neigh del {hop} dev vx0");
        var end = DataTransport.EndpointOf(node, address, view);
        Forwarding[mac] = new KernelEntry(
            $"fdb replace {mac} dev vx0 dst {end.Address} port {end.Port} self permanent",
            $"fdb del {mac} dev vx0 dst {end.Address} port {end.Port} self");
    }

    private void AddNetwork(RoutedNetwork network)
    {
        var rules = new List<string>();
        foreach (var text in network.ExtraSubnets.Prepend(network.Subnet).Append(network.Subnet6))
            if (!network.Ingress && IPNetwork.TryParse(text, out var subnet))
                rules.Add($"{IpKeyword(subnet.BaseAddress)} daddr {subnet} accept");
        // Other destinations are external, even if another network uses that address. This isolates the networks
        // without shadowing external addresses. The packet mark 0x20000 routes a packet out through the host.
        rules.Add(network.Internal
            ? "reject with icmpx admin-prohibited"
            : $"ct mark set 0x{RouterRules.OutboundMark:x} meta mark set 0x20000 accept");
        Chains[$"net_{network.Number}"] = string.Join('\n', rules);
        if (Ip(network.Gateway) is { } gateway)
            Routes[$"addr {gateway}"] = new KernelEntry(
                $"addr replace {gateway}/32 dev lo", $"addr del {gateway}/32 dev lo");
    }

    private void AddTaskRoutes(RoutedTask task)
    {
        foreach (var address in task.Addresses.SelectMany(IpsOf))
        {
            var isIpv4 = Family(address) == 4;
            var hop = isIpv4 ? OverlayAddresses.NextHop4(task.Node) : OverlayAddresses.NextHop6(task.Node);
            var route = $"{address}/{(isIpv4 ? 32 : 128)} via {hop} dev vx0";
            // The delete names the next hop, because a local interface may have the address by then.
            Routes[$"route {address}"] = new KernelEntry($"route replace {route} onlink", $"route del {route}", hop);
        }
    }

    private void AddService(
        RoutedService service, IEnumerable<RoutedTask> ready, NetworkView view,
        Dictionary<NetworkId, RoutedNetwork> overlays, MeshRedirect mesh)
    {
        var starting = view.Tasks.GetValueOrDefault(service.Starting?.Value ?? "");
        var backends = starting is null ? ready : ready.DefaultIfEmpty(starting); // the fallback if none is ready
        foreach (var endpoint in service.Endpoints.Where(endpoint => overlays.ContainsKey(endpoint.Network)))
            AddVipChains(service, endpoint, backends, view.Self, mesh);
        foreach (var port in service.Ports.Where(port => port.Published > 0))
            AddPublished(service, port, ready, view.Self);
    }

    private void AddVipChains(
        RoutedService service, RoutedEndpoint endpoint, IEnumerable<RoutedTask> ready, int self, MeshRedirect mesh)
    {
        var targets = ready.SelectMany(task => task.Addresses).Where(address => address.Network == endpoint.Network)
            .SelectMany(IpsOf).ToArray();
        foreach (var text in new[] { endpoint.Address, endpoint.Address6 })
        {
            if (Ip(text) is not { } address)
                continue;
            var (family, chain) = (Family(address), VipChain(address));
            var backends = targets.Where(ip => Family(ip) == family).Select(ip => $"{ip}").ToArray();
            var rules = string.Concat((service.Http?.MeshPorts ?? []) // service mesh redirects precede the DNAT
                .Where(port => mesh.Targets.Contains(new MeshTarget(text, port)))
                .Select(port => ProxyRules.MeshRules(port, IpKeyword(address), mesh.HasSocketMatch)));
            if (backends.Length > 0)
                rules += Dnat("", IpKeyword(address), service.BySource // client IP affinity
                    ? Balancing.BySource(backends, IpKeyword(address))
                    : Balancing.RoundRobin(backends, $"{self} {chain}"));
            AddVip(address, rules);
        }
    }

    /// <summary>Drops SYNs while a planned replacement starts, so that clients retransmit them and reach the new task.
    /// The service's own tasks are exempt, because a task that looks for its peers would wait for itself. Their packets
    /// are accepted without DNAT, so a later fixed chain refuses them.</summary>
    private void AddSynDrops(NetworkView view)
    {
        ILookup<ServiceId, RoutedTask>? tasks = null;
        foreach (var service in view.Services.Values.Where(service => service.HoldsConnections)) // no task is ready yet
        {
            tasks ??= view.Tasks.Values.Where(task => task.Node == view.Self).ToLookup(task => task.Service);
            var exemptOwnTasks = string.Concat(tasks[service.Id].SelectMany(task => task.Addresses).SelectMany(IpsOf)
                .Select(address => $"{IpKeyword(address)} saddr {address} accept\n"));
            var addresses = service.Endpoints.SelectMany(at => new[] { Ip(at.Address), Ip(at.Address6) });
            foreach (var chain in addresses.OfType<IPAddress>().Select(VipChain).Where(Chains.ContainsKey))
                Chains[chain] = $"{Chains[chain].TrimEnd()}\n{exemptOwnTasks}meta l4proto tcp drop".TrimStart();
        }
    }

    private void AddVip(IPAddress address, string rules)
    {
        var chain = VipChain(address);
        Chains[chain] = rules;
        Elements.Add(new RuleElement($"inet sn vip{Family(address)}", $"{address}", $"goto {chain}"));
    }

    private static string VipChain(IPAddress address) => $"vip_{address}".Replace(':', '-');

    private void AddKubernetesVips(NetworkView view, Dictionary<NetworkId, RoutedNetwork> overlays, MeshRedirect mesh)
    {
        var backends = new NameBackends(view);
        foreach (var kubeService in view.Names.Values)
        {
            if (kubeService.Address is not { } vip || !overlays.TryGetValue(vip.Network, out var network))
                continue;
            foreach (var ip in IpsOf(vip).Where(ip => Family(ip) == 4 || !network.HidesIpv6)) // if DNS returns the IP
                AddVip(ip, NameChain.Of(kubeService, ip, backends, mesh, $"{view.Self} {VipChain(ip)}"));
        }
    }

    /// <summary>Skips a port that a service publishes: a duplicate map key would fail the whole ruleset.</summary>
    private void AddHttpIngress(uint port, NetworkView view)
    {
        var chain = $"pub_tcp_{port}";
        if (Chains.TryAdd(chain, ProxyRules.GatewayRules(port, view)))
            Elements.Add(new RuleElement("inet sn pub", $"tcp . {port}", $"goto {chain}"));
    }

    private void AddPublished(RoutedService service, PortConfig port, IEnumerable<RoutedTask> ready, int self)
    {
        var protocol = ProtocolName.Of(port.Protocol);
        var chain = $"pub_{protocol}_{port.Published}";
        var rules = new List<string>();
        var targets = (
            from task in ready
            let target = TargetOf(task, port)
            where target > 0
            from address in IngressIpsOf(task)
            select new IPEndPoint(address, (int)target)).ToArray();
        foreach (var family in new[] { 4, 6 })
        {
            var backends = targets.Where(target => Family(target.Address) == family)
                .Select(target => $"{target.Address} . {target.Port}").ToArray();
            if (backends.Length > 0)
                rules.Add(PortDnat(backends, family, protocol, service.BySource, $"{self} {chain} {family}"));
        }
        Chains[chain] = string.Join('\n', rules);
        Elements.Add(new RuleElement("inet sn pub", $"{protocol} . {port.Published}", $"goto {chain}"));
    }

    /// <summary>Other nodes may still send clients to a removed or unready task: redirect to a ready one.</summary>
    private void AddFormerAddressRedirects(NetworkView view, ILookup<ServiceId, RoutedTask> ready)
    {
        foreach (var former in FormerIngressIps(view).ToLookup(pair => pair.Value, pair => pair.Key))
            if (view.Services.GetValueOrDefault(former.Key.Value) is { } owner && CanRedirect(owner))
                AddRedirects(former, ready[former.Key].Where(task => task.Node == view.Self), view.Self);
    }

    private static Dictionary<IPAddress, ServiceId> FormerIngressIps(NetworkView view)
    {
        var former = new Dictionary<IPAddress, ServiceId>();
        foreach (var task in view.RemovedTasks)
            foreach (var address in IngressIpsOf(task))
                former[address] = task.Service;
        foreach (var task in view.Tasks.Values)
            foreach (var address in IngressIpsOf(task))
                if (task.Node == view.Self && !task.IsReady)
                    former[address] = task.Service;
                else
                    former.Remove(address);
        return former;
    }

    /// <summary>A port that targets one specific replica must not be redirected to another task.</summary>
    private static bool CanRedirect(RoutedService service) =>
        service.Ports.Any(port => port.Published > 0) && !service.Ports.Any(port => SlotTargets.IsSlotPort(port.Name));

    private void AddRedirects(IGrouping<ServiceId, IPAddress> former, IEnumerable<RoutedTask> ready, int self)
    {
        foreach (var targets in ready.SelectMany(IngressIpsOf).GroupBy(Family))
        {
            var chain = $"former_{former.Key}_{targets.Key}";
            Chains[chain] = Dnat("", IpKeyword(targets.First()),
                Balancing.RoundRobin([.. targets.Select(target => $"{target}")], $"{self} {chain}"));
            foreach (var address in former.Where(address => Family(address) == targets.Key))
                Elements.Add(new RuleElement($"inet sn former{targets.Key}", $"{address}", $"goto {chain}"));
        }
    }

    /// <summary>Sends a host-mode port, which the host forwards to the router, on to the local task.</summary>
    private void AddHostPort(LocalPort port)
    {
        foreach (var (routerIp, taskIp) in port.Mappings())
        {
            var family = Family(routerIp);
            var protocol = ProtocolName.Of(port.Key.Protocol);
            var chain = $"here_{protocol}_{port.Key.Number}_{routerIp}".Replace(':', '-');
            Chains[chain] = PortDnat([$"{taskIp} . {port.Target}"], family, protocol, bySource: false, "");
            // The host-to-router link uses a fallback subnet if the host routes or blocks the default one.
            var fallbackRouterIp = UplinkRange.FallbackOf(routerIp).Translate(routerIp);
            foreach (var address in new[] { routerIp, fallbackRouterIp })
                Elements.Add(new RuleElement(
                    $"inet sn here{family}", $"{address} . {protocol} . {port.Key.Number}", $"goto {chain}"));
        }
    }

    private static string PortDnat(string[] targets, int family, string protocol, bool bySource, string seed)
    {
        var ip = family == 4 ? "ip" : "ip6";
        var to = bySource ? Balancing.BySource(targets, ip) : Balancing.RoundRobin(targets, seed);
        if (targets.Length == 1)
            to = Balancing.OnlyEndpoint(to);
        return Dnat($"meta nfproto {(family == 4 ? "ipv4" : "ipv6")} meta l4proto {protocol} ", ip, to);
    }

    /// <summary>During a rule update, a packet may find the map empty. It is dropped, so the client retries.</summary>
    /// <param name="match">empty, or conditions with a trailing space</param>
    internal static string Dnat(string match, string ip, string to) => $"{match}dnat {ip} to {to}\n{match}drop";

    /// <summary>A task from before a service update may listen on another port, or not at all.</summary>
    private static uint TargetOf(RoutedTask task, PortConfig port) => (task.Ports.FirstOrDefault(
        own => own.Protocol == port.Protocol && own.Published == port.Published) ?? port).Target;

    /// <summary>The addresses at which the task receives traffic from published ports.</summary>
    private static IEnumerable<IPAddress> IngressIpsOf(RoutedTask task) => task.Addresses.Take(1).SelectMany(IpsOf);

    internal static IEnumerable<IPAddress> IpsOf(NetworkAddress address) =>
        new[] { Ip(address.Address), Ip(address.Address6) }.OfType<IPAddress>();

    private static IPAddress? Ip(string text) => IPAddress.TryParse(text, out var address) ? address : null;

    private static int Family(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6 ? 6 : 4;

    private static string IpKeyword(IPAddress address) => Family(address) == 4 ? "ip" : "ip6";
}

/// <summary>An element of a set, or of a map when it has a value.</summary>
/// <param name="Set">the set's name, including the family and table</param>
internal readonly record struct RuleElement(string Set, string Key, string Value = "")
{
    internal static IComparer<RuleElement> Order { get; } = Comparer<RuleElement>.Create((left, right) =>
    {
        var order = string.CompareOrdinal(left.Set, right.Set);
        if (order == 0)
            order = string.CompareOrdinal(left.Key, right.Key);
        return order == 0 ? string.CompareOrdinal(left.Value, right.Value) : order;
    });

    public override string ToString() => Value.Length == 0 ? Key : $"{Key} : {Value}";
}

/// <summary>The <c>ip</c> or <c>bridge</c> commands that create and remove an entry.</summary>
/// <param name="Create">the idempotent create command; empty for an entry that was found in the kernel</param>
/// <param name="Hop">the next hop of a route to a task; empty for anything else</param>
internal readonly record struct KernelEntry(string Create, string Delete, string Hop = "");
