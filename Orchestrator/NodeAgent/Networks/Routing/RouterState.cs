using System.Net;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Firewall;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The desired nftables rules and routes of the router: the node's network namespace that connects its tasks
/// to the VXLAN overlay and, like kube-proxy, balances virtual IPs and published ports. Rules and routes are kept as
/// text, so that states can be diffed. <see cref="RouterRules"/> has the fixed chains, which look up a packet in a map
/// and jump to one of these chains. <see cref="VirtualIpChains"/> and <see cref="PortChains"/> add the DNAT.</summary>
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
        new VirtualIpChains(state, view, overlays, mesh ?? MeshRedirect.None).AddAll(ready);
        new PortChains(state, view).AddAll(ready, published);
        foreach (var routeKey in state.Routes.Keys.Where(key => !hasIpv6 && key.Contains(':')).ToArray())
            state.Routes.Remove(routeKey);
        return state;
    }

    /// <summary>Keeps the routes to removed tasks whose node still runs other tasks. That node redirects the clients of
    /// a stopping task to another task, but the redirected connections keep using the old task's address.</summary>
    /// <returns>the addresses of the kept routes</returns>
    internal HashSet<IPAddress> KeepRoutesToRemovedTasks(SortedDictionary<string, KernelEntry> before)
    {
        // Only a route to a task has a hop, which identifies the task's node.
        var hopsWithTasks = Routes.Values.Select(route => route.Hop).Where(hop => hop.Length > 0).ToHashSet();
        var kept = new HashSet<IPAddress>();
        foreach (var (key, route) in before)
            if (hopsWithTasks.Contains(route.Hop) && Routes.TryAdd(key, route))
                kept.Add(IPAddress.Parse(key.AsSpan("route ".Length)));
        return kept;
    }

    /// <returns>the commands for <c>ip -batch</c></returns>
    internal string RemoveRoutes(IEnumerable<IPAddress> addresses) => string.Concat(
        addresses.Select(address => Routes.Remove($"route {address}", out var route) ? route.Delete + "\n" : ""));

    /// <summary>Adds an element to a verdict map, which sends the packets that match the key to the chain.</summary>
    internal void AddGoto(string map, string key, string chain) =>
        Elements.Add(new RuleElement($"inet sn {map}", key, $"goto {chain}"));

    private void AddNode(RoutedNode node, NetworkView view)
    {
        if (!IPAddress.TryParse(node.Address, out var address))
            return;
        Elements.Add(new RuleElement($"inet sn nodes{address.Version()}", $"{address}"));
        if (node.Number == view.Self)
            return;
        AddReplyPath(node.Number);
        var mac = OverlayAddresses.Mac(node.Number);
        foreach (var hop in new[] { OverlayAddresses.NextHop4(node.Number), OverlayAddresses.NextHop6(node.Number) })
            Routes[$"neigh {hop}"] = new KernelEntry(
                $"neigh replace {hop} lladdr {mac} dev vx0 nud permanent", $"neigh del {hop} dev vx0");
        var end = DataTransport.EndpointOf(node, address, view);
        Forwarding[mac] = new KernelEntry(
            $"fdb replace {mac} dev vx0 dst {end.Address} port {end.Port} self permanent",
            $"fdb del {mac} dev vx0 dst {end.Address} port {end.Port} self");
    }

    /// <summary>Replies must return through the node that forwarded a request for a published port. That node sends the
    /// request from one of two source MACs: one for external clients, and one for its own tasks. The map "node_of"
    /// turns that MAC into a connection mark with the node's number. For a reply, "mac_of" turns the number into the
    /// destination MAC.</summary>
    private void AddReplyPath(int node)
    {
        Elements.Add(new("inet sn node_of", OverlayAddresses.ClientMac(node), $"{node}"));
        Elements.Add(new("inet sn node_of", OverlayAddresses.CallerMac(node), $"{RouterRules.RemoteTaskMark + node}"));
        Elements.Add(new($"{MacRewriter.Table} mac_of", $"{node}", OverlayAddresses.Mac(node)));
    }

    private void AddNetwork(RoutedNetwork network)
    {
        var rules = new List<string>();
        foreach (var text in network.ExtraSubnets.Prepend(network.Subnet).Append(network.Subnet6))
            if (!network.Ingress && IPNetwork.TryParse(text, out var subnet))
                rules.Add($"{subnet.BaseAddress.NftKeyword()} daddr {subnet} accept");
        // Other destinations are external, even if another network uses that address. This isolates the networks
        // without shadowing external addresses.
        rules.Add(network.Internal
            ? "reject with icmpx admin-prohibited"
            : $"ct mark set 0x{RouterRules.OutboundMark:x} meta mark set {PacketMarks.ToHost} accept");
        Chains[$"net_{network.Number}"] = string.Join('\n', rules);
        if (IPAddress.TryParse(network.Gateway, out var gateway))
            Routes[$"addr {gateway}"] = new KernelEntry(
                $"addr replace {gateway}/32 dev lo", $"addr del {gateway}/32 dev lo");
    }

    private void AddTaskRoutes(RoutedTask task)
    {
        foreach (var address in task.Addresses.Ips())
        {
            var isIpv4 = address.Version() == 4;
            var hop = isIpv4 ? OverlayAddresses.NextHop4(task.Node) : OverlayAddresses.NextHop6(task.Node);
            var route = $"{address}/{(isIpv4 ? 32 : 128)} via {hop} dev vx0";
            // The delete names the next hop, because a local interface may have the address by then.
            Routes[$"route {address}"] = new KernelEntry($"route replace {route} onlink", $"route del {route}", hop);
        }
    }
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
