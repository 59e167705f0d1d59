using System.Net;
using Orchestrator.NodeAgent.Gateway;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Adds an nftables chain for each virtual IP, which balances its connections over tasks by DNAT.</summary>
/// <param name="overlays">the networks of this node's tasks; virtual IPs on other networks are skipped</param>
/// <param name="mesh">the ports whose connections go through the service mesh's proxy</param>
internal sealed class VirtualIpChains(
    RouterState state, NetworkView view, Dictionary<NetworkId, RoutedNetwork> overlays, MeshRedirect mesh)
{
    internal void AddAll(ILookup<ServiceId, RoutedTask> ready)
    {
        foreach (var service in view.Services.Values)
        {
            var starting = view.Tasks.GetValueOrDefault(service.Starting?.Value ?? ""); // used while none is ready
            var tasks = starting is null ? ready[service.Id] : ready[service.Id].DefaultIfEmpty(starting);
            foreach (var endpoint in service.Endpoints.Where(endpoint => overlays.ContainsKey(endpoint.Network)))
                AddService(service, endpoint, tasks);
        }
        // The virtual IP of primary.SERVICE leads to the primary replica of a database.
        foreach (var vip in PrimaryRoutes.Of(view).Where(vip => overlays.ContainsKey(vip.Network)))
            Add(vip.Address, vip.Target is null ? "" : Balancing.Dnat("", vip.Address.NftKeyword(), $"{vip.Target}"));
        AppendSynDrops();
        if (!view.Names.IsEmpty)
            AddKubernetesServices();
    }

    private void AddService(RoutedService service, RoutedEndpoint endpoint, IEnumerable<RoutedTask> tasks)
    {
        var taskIps = tasks.SelectMany(task => task.Addresses).Where(address => address.Network == endpoint.Network)
            .Ips().ToArray();
        foreach (var text in new[] { endpoint.Address, endpoint.Address6 })
        {
            if (!IPAddress.TryParse(text, out var vip))
                continue;
            var targets = taskIps.Where(ip => ip.Version() == vip.Version()).Select(ip => $"{ip}").ToArray();
            var rules = string.Concat((service.Http?.MeshPorts ?? []) // service mesh redirects precede the DNAT
                .Where(port => mesh.Targets.Contains(new MeshTarget(text, port)))
                .Select(port => ProxyRules.MeshRules(port, vip.NftKeyword(), mesh.HasSocketMatch)));
            if (targets.Length > 0)
                rules += Balancing.Dnat("", vip.NftKeyword(), service.BySource // client IP affinity
                    ? Balancing.BySource(targets, vip.NftKeyword())
                    : Balancing.RoundRobin(targets, RoundRobinSeed(vip)));
            Add(vip, rules);
        }
    }

    /// <summary>Drops SYNs while a planned replacement starts, so that clients retransmit them and reach the new task.
    /// The service's own tasks are exempt, because a task that looks for its peers would wait for itself. Their packets
    /// are accepted without DNAT, so a later fixed chain refuses them.</summary>
    private void AppendSynDrops()
    {
        ILookup<ServiceId, RoutedTask>? localTasks = null;
        foreach (var service in view.Services.Values.Where(service => service.HoldsConnections)) // no task is ready yet
        {
            localTasks ??= view.Tasks.Values.Where(task => task.Node == view.Self).ToLookup(task => task.Service);
            var exemptions = string.Concat(localTasks[service.Id].SelectMany(task => task.Addresses.Ips())
                .Select(address => $"{address.NftKeyword()} saddr {address} accept\n"));
            var vips = service.Endpoints.SelectMany(endpoint => new[] { endpoint.Address, endpoint.Address6 })
                .Select(IpAddresses.ParseOrNull).OfType<IPAddress>();
            foreach (var chain in vips.Select(ChainOf))
                if (state.Chains.TryGetValue(chain, out var rules))
                    state.Chains[chain] = $"{rules.TrimEnd()}\n{exemptions}meta l4proto tcp drop".TrimStart();
        }
    }

    private void AddKubernetesServices()
    {
        var backends = new NameBackends(view);
        foreach (var kubeService in view.Names.Values)
        {
            if (kubeService.Address is not { } address || !overlays.TryGetValue(address.Network, out var network))
                continue;
            foreach (var vip in address.Ips().Where(ip => ip.Version() == 4 || !network.HidesIpv6)) // as in DNS
                Add(vip, new NameChain(kubeService, vip, mesh, RoundRobinSeed(vip)).Rules(backends));
        }
    }

    private void Add(IPAddress vip, string rules)
    {
        var chain = ChainOf(vip);
        state.Chains[chain] = rules;
        state.AddGoto($"vip{vip.Version()}", $"{vip}", chain);
    }

    private string RoundRobinSeed(IPAddress vip) => $"{view.Self} {ChainOf(vip)}";

    private static string ChainOf(IPAddress vip) => $"vip_{vip}".Replace(':', '-');
}
