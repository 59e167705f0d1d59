namespace Orchestrator.Manager.Admission;

/// <summary>What the nodes have reported about one absolute host path. Nodes that did not respond are absent.</summary>
internal sealed record PathFacts(IReadOnlyDictionary<NodeId, PathReport> Reports)
{
    /// <summary>No node has a socket, a device or a shared file system there. True without reports, because a wrong
    /// pin loses no data.</summary>
    public bool MayBeLocal => Reports.Values.All(report => report.OnLocalDisk);

    public bool HasContentOn(Node node) => Reports.GetValueOrDefault(node.Id) is { HasAll: true };

    public bool ExistsOn(Node node) => Reports.GetValueOrDefault(node.Id) is { HasMissing: false };

    public List<string> HostsWithContent(StateSnapshot state) =>
    [
        .. state.Nodes.Values.Where(HasContentOn).Select(node => node.Description.Hostname)
            .Order(StringComparer.Ordinal),
    ];
}
