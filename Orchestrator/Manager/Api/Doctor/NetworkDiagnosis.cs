using System.Globalization;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Diagnoses the cluster's networks from its state. Pure.</summary>
internal static class NetworkDiagnosis
{
    private const int FullPercent = 100;

    /// <summary>Warns early enough for the operator to react.</summary>
    private const int NearlyFullPercent = 90;

    private const int MaxListed = 10;

    public static IEnumerable<Finding> Of(StateSnapshot state)
    {
        if (state.Cluster is not { } cluster || !NodeProblems.UsesNetworks(state))
            return OfRoutes(state);
        return
        [
            OfPools(state, cluster.Spec),
            .. state.Networks.Values.Where(network => network.Subnet.Length > 0)
                .Select(network => OfAddresses(state, network)).OfType<Finding>(),
            .. OfRoutes(state),
            .. OfNodes(state),
        ];
    }

    private static Finding OfPools(StateSnapshot state, ClusterSpec spec)
    {
        var pools = FreeSubnets.PoolsOf(spec).Select(AddressBlock.Parse).ToArray();
        var all = pools.Sum(pool => SubnetsIn(pool, spec.SubnetSize));
        var used = state.Networks.Values.SelectMany(Subnets.Of).Where(subnet => pools.Any(subnet.Overlaps))
            .Sum(subnet => SubnetsIn(subnet, spec.SubnetSize));
        var percent = Percent(used, all);
        var summary = string.Create(CultureInfo.InvariantCulture,
            $"networks use {used} of the {all} subnets of {string.Join(", ", pools)}");
        return percent < NearlyFullPercent
            ? new Finding(Severity.Ok, "addresses", summary)
            : new Finding(percent < FullPercent ? Severity.Warn : Severity.Error, "addresses", summary,
                percent < FullPercent ? "the address pool is almost full"
                    : "no network can be created without --subnet",
                "remove unused networks (swarmnet network prune), or choose subnets outside the pool with --subnet");
    }

    /// <summary>Null while the network has enough free addresses.</summary>
    private static Finding? OfAddresses(StateSnapshot state, SwarmNetwork network)
    {
        var all = (long)UInt128.Min(AddressSpace.Of(network).Count, long.MaxValue);
        var used = NetworkGrowth.UsedOn(state, network);
        var percent = Percent(used, all);
        return percent < NearlyFullPercent
            ? null
            : new Finding(percent < FullPercent ? Severity.Warn : Severity.Error, "addresses",
                string.Create(CultureInfo.InvariantCulture,
                    $"services and tasks use {used} of the {all} addresses of network {network.UniqueName}"),
                percent < FullPercent ? "its services will soon be unable to start new tasks"
                    : "its services cannot start new tasks",
                NetworkGrowth.RemedyFor(state, network));
    }

    /// <summary>A node may join, or gain a route, after a subnet was chosen.</summary>
    private static IEnumerable<Finding> OfRoutes(StateSnapshot state)
    {
        var routes = state.Nodes.Values.SelectMany(FreeSubnets.RoutesOf, (node, route) => (Node: node, Route: route))
            .ToLookup(known => known.Route, known => known.Node);
        return from network in state.Networks.Values
               from subnet in Subnets.Of(network)
               let conflicts = routes.Where(route => route.Key.Overlaps(subnet)).ToArray()
               where conflicts.Length > 0
               select new Finding(Severity.Warn, "addresses",
                   $"subnet {subnet} of network {network.UniqueName} overlaps the route to {conflicts[0].Key} on "
                   + Names([.. conflicts[0].DistinctBy(node => node.Id)]),
                   "tasks on this network may not reach machines that have addresses in that subnet",
                   "remove the network and create it again, without --subnet or with another one");
    }

    private static IEnumerable<Finding> OfNodes(StateSnapshot state)
    {
        var encrypted = state.Networks.Values.Where(network => network.Spec.IsEncrypted).ToArray();
        var unencrypted = NoEncryption.Of(state);
        if (encrypted.Length > 0 && unencrypted.Length > 0)
            yield return new Finding(Severity.Error, "encryption",
                $"{NoEncryption.Describe(unencrypted)}, and network{(encrypted.Length == 1 ? "" : "s")} {string.Join(
                    ", ", encrypted.Take(MaxListed).Select(network => network.UniqueName))} must be encrypted",
                "tasks on such a network wait until every node can encrypt", NoEncryption.Remedy);
    }

    /// <summary>A block smaller than a subnet counts as a whole one, because the rest cannot be allocated.</summary>
    private static long SubnetsIn(AddressBlock block, int size) => 1L << Math.Max(0, size - block.Prefix);

    private static int Percent(long used, long all) => all == 0 ? FullPercent : (int)(used * FullPercent / all);

    private static string Names(Node[] nodes) =>
        (nodes.Length == 1 ? "node " : "nodes ")
        + ShortList.Of([.. nodes.Select(node => node.Description.Hostname)], MaxListed);
}
