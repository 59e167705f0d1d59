using System.Net;
using Orchestrator.NodeAgent.Networks.Dns;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Builds the settings with which the runtime connects a task to its networks.</summary>
internal static class TaskAttachments
{
    /// <returns>one <see cref="Attachment"/> text per network; empty for a network of the engine's own</returns>
    internal static ImmutableArray<string> Of(TaskNetworks task, int mtu, bool hasIpv6)
    {
        // Chosen before the IPv6 addresses are removed, so that it matches the managers' choice on any host.
        var main = DefaultRouteOf(task)?.Network.Id;
        if (!hasIpv6)
            task = task with { Networks = [.. task.Networks.Select(network => network with { Address6 = "" })] };
        return
        [
            .. task.Networks.Select(network => network.Network.EngineDriver.Length > 0
                ? ""
                : Create(network, task, network.Network.Id == main, mtu).ToString()),
        ];
    }

    /// <summary>
    /// The gateway is the only name server; it forwards to the service's servers. The search line is always written,
    /// because resolvers would otherwise derive a search domain from a hostname with a dot.
    /// </summary>
    /// <returns>empty when only the engine's networks are joined</returns>
    internal static string ResolverText(TaskNetworks task, DnsConfig host)
    {
        if (DefaultRouteOf(task) is not { } main)
            return "";

        // On an internal network the host's domains are refused, and some resolvers give up at the first refusal.
        var dns = HostDns.Override(main.Network.Internal ? host with { Search = [] } : host, task.Dns);
        var options = dns.Options.Any(option => option.StartsWith("ndots:", StringComparison.Ordinal))
            ? dns.Options
            : dns.Options.Insert(0, "ndots:0");
        return $"nameserver {main.Network.Gateway}\n"
            + $"search {(dns.Search.IsEmpty ? "." : string.Join(' ', dns.Search))}\n"
            + $"options {string.Join(' ', options)}\n";
    }

    private static AssignedNetwork? DefaultRouteOf(TaskNetworks task) =>
        task.Networks.Where(network => network.Network.EngineDriver.Length == 0)
            .OrderBy(network => network.Network.Internal ? 1 : 0)
            .ThenBy(network => network.Address6.Length == 0 ? 1 : 0)
            .FirstOrDefault();

    private static Attachment Create(AssignedNetwork network, TaskNetworks task, bool isDefault, int mtu)
    {
        var routed = network.Network;
        try
        {
            return new Attachment
            {
                HasDefaultRoute = isDefault,
                Address = IPAddress.Parse(network.Address),
                Gateway = IPAddress.Parse(routed.Gateway),
                Network = routed.Number,
                Subnet = IPNetwork.Parse(routed.Subnet),
                ExtraSubnets = routed.Ingress ? [] : [.. routed.ExtraSubnets.Select(IPNetwork.Parse)],
                Mtu = mtu,
                Address6 = network.Address6.Length == 0 ? null : IPAddress.Parse(network.Address6),
                Gateway6 = network.Address6.Length == 0 ? null : IPAddress.Parse(routed.Gateway6),
                Subnet6 = network.Address6.Length == 0 ? null : IPNetwork.Parse(routed.Subnet6),
                OtherAddresses =
                [
                    .. task.Networks.Where(other => other != network)
                        .SelectMany(other => new[] { other.Address, other.Address6 })
                        .Where(text => text.Length > 0).Select(IPAddress.Parse),
                ],
            };
        }
        catch (FormatException e)
        {
            throw new NetworkException(
                $"task {task.Task} has no valid address on network '{routed.Name}' yet: {e.Message}", e);
        }
    }
}
