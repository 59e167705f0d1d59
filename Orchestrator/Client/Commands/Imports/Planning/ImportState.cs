namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Docker Swarm ("old") and swarmnet ("new") during a migration, and which nodes are the same host.</summary>
/// <remarks>A unit is a stack, or a service outside a stack. A service's <c>Record</c> is its cutover state.</remarks>
internal sealed record ImportState(OldSwarm Old, NewCluster New)
{
    private readonly Dictionary<string, NodeDto> _matches = MatchNodes(Old, New);

    /// <summary>Names or ids of nodes that the user declares to be powered off.</summary>
    public IReadOnlySet<string> AssumedDown { get; init; } = ImmutableHashSet<string>.Empty;

    /// <summary>By volume name, the node whose copy the user chose.</summary>
    public Dictionary<string, string> VolumeChoices { get; init; } = [];

    public bool SharesHosts => _matches.Count > 0;

    public IEnumerable<string> Units =>
        Old.Services.Select(service => service.CutoverUnit).Distinct().Order(StringComparer.Ordinal);

    public static string Join(IEnumerable<string> names) =>
        string.Join(", ", names.Distinct().Order(StringComparer.Ordinal));

    public NodeDto? NewNode(string? oldId) => _matches.GetValueOrDefault(oldId ?? "");

    /// <summary>The host name in swarmnet; null if the host is not a swarmnet node.</summary>
    public string? HostOf(string? oldId) => NewNode(oldId)?.Description.Hostname;

    /// <summary>Prefers a node that is not down: a host that rejoined the old swarm has a stale node too.</summary>
    public NodeDto? OldNode(string host) =>
        Old.Nodes.Where(node => HostOf(node.Id) == host).MinBy(node => node.Status.State == "down");

    public bool IsReachable(string? oldId) => HostOf(oldId) is { } host && New.Engines.Reachable.Contains(host);

    public IReadOnlyList<OldService> ServicesOf(IEnumerable<string> units) =>
        [.. Old.Services.Where(item => units.Contains(item.CutoverUnit))
            .OrderBy(item => item.Name, StringComparer.Ordinal)];

    public bool IsMoved(string unit)
    {
        var services = ServicesOf([unit]).Where(service => !Old.IsJob(service)).ToList();
        return services.TrueForAll(service => service.Record?.Phase == CutoverPhase.Moved)
            && services.Exists(service => New.Service(service.Name) is not null);
    }

    /// <exception cref="CliException">the old swarm has no such stack or service</exception>
    public void RequireUnits(IEnumerable<string> names)
    {
        foreach (var name in names.Except(Units))
            throw new CliException(
                ExitCode.NotFound, $"the old swarm has no stack, and no service outside a stack, named {name}", null,
                Old.Services.FirstOrDefault(service => service.Name == name) is { } member
                    ? $"That service moves with its stack: {member.CutoverUnit}"
                    : Suggestions.DidYouMean(name, Units));
    }

    public IEnumerable<ImportFinding> OtherClusterBlockers(IEnumerable<OldService> services) =>
        from service in services
        where service.Record is { } record && record.Cluster != New.Swarm.Id
        select ImportFinding.Blocker(
            service.Subject, $"it was cut over to another swarmnet cluster, {service.Record!.Cluster}");

    /// <summary>A container of the old node proves the match. Otherwise the host name decides.</summary>
    private static Dictionary<string, NodeDto> MatchNodes(OldSwarm old, NewCluster cluster)
    {
        var byName = cluster.Nodes.ToLookup(node => node.Description.Hostname ?? "", StringComparer.OrdinalIgnoreCase);
        var matches = new Dictionary<string, NodeDto>(StringComparer.Ordinal);
        foreach (var node in old.Nodes)
        {
            var host = cluster.Engines.Containers.FirstOrDefault(item => item.NodeId == node.Id)?.Host;
            var named = byName[host ?? node.Description.Hostname ?? ""].ToList();
            if ((named.Count > 1 ? named.FindAll(item => item.Status.State != "down") : named) is [var match])
                matches[node.Id] = match;
        }
        return matches;
    }
}
