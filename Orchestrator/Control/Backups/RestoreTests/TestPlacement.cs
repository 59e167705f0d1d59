using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Secrets;

namespace Orchestrator.Control.Backups.RestoreTests;

/// <summary>Decides which nodes may run a restore test, and what they must have to spare. Pure.</summary>
/// <remarks>A test reserves nothing, so it delays no task. Its node ends it when the tasks need more.</remarks>
public sealed class TestPlacement(StateSnapshot state, TestedDump dump)
{
    /// <summary>What a small, empty server needs.</summary>
    private const long BaseMemoryBytes = 256L << 20;
    private const long BaseDiskBytes = 256L << 20;

    /// <summary>Indexes and the write-ahead log usually add as much as the dump has.</summary>
    private const int DiskBytesPerDumpByte = 2;

    private const int MaxNodes = 5;

    private TaskTemplate Template => dump.Spec.Template;

    public long MinMemoryBytes => Math.Max(
        Template.Resources?.Reservations?.MemoryBytes ?? 0,
        Template.Resources?.Limits?.MemoryBytes is > 0 and < BaseMemoryBytes and var limit ? limit : BaseMemoryBytes);

    public long MinDiskBytes => BaseDiskBytes + (dump.Backup.BytesDone * DiskBytesPerDumpByte);

    /// <returns>why no node can ever run the test with the service's settings; null if one may</returns>
    public string? Obstacle()
    {
        if (state.Node(dump.Source.NodeId) is { Description.Runtime: NodeDescription.ProcessRuntime })
            return "the task is a process, and the test needs a container";
        return ServiceFiles.Of(state, dump.Spec with { Template = Template with { Pod = null } })
            .FirstOrDefault(file => file.Driver is not null) is { } provided
            ? $"a plugin provides secret {provided.Name} only to tasks"
            : null;
    }

    /// <summary>The nodes to try, in order. The source's is first, because it already has the image.</summary>
    public IEnumerable<Node> Nodes() => state.Nodes.Values.Where(node => RejectionOf(node) is null)
        .OrderBy(node => node.Id != dump.Source.NodeId).ThenByDescending(UnreservedMemoryOf).Take(MaxNodes);

    /// <returns>null if the node may be tried</returns>
    public string? RejectionOf(Node node)
    {
        var name = node.Description.Hostname;
        if (NodeEligibility.RejectionOf(node, dump.Spec) is { } rejection)
            return rejection;
        if (node.IsDiskFull)
            return $"the disk of node {name} is full";
        if (!node.IsSchedulable || node.Description.Runtime == NodeDescription.ProcessRuntime)
            return $"node {name} accepts no new containers";
        if (node.Id != dump.Source.NodeId
            && IsolatedTemplates.ReadsHostFiles(IsolatedTemplates.Of(Template, state.DataOf(dump.Source))))
            return $"node {name} lacks the files that the task mounts";
        return UnreservedMemoryOf(node) < MinMemoryBytes
            ? $"node {name} has less than {Amounts.OfBytes(MinMemoryBytes)} of unreserved memory"
            : null;
    }

    public long UnreservedMemoryOf(Node node) => Capacities.Of(node.Description, overcommit: 0).MemoryBytes
        - state.TasksOn(node.Id).Values.Where(task => task.Status.State.HoldsResources())
            .Sum(task => state.SpecOf(task).Template.TotalReservations()?.MemoryBytes ?? 0)
        - state.Standalones.Values.Where(container => container.NodeId == node.Id && container.IsActive)
            .Sum(container => container.Reservations.MemoryBytes);

    /// <returns>the node that reads the dump; null if the repository is on the disk of an unavailable node</returns>
    public NodeId? ResticNode()
    {
        if (state.Node(dump.Backup.NodeId) is { IsReady: true, IsOutdated: false } node)
            return node.Id;
        return dump.Backup is { Settings.Repository.IsFolder: true, IsOnNetworkStorage: false }
            ? null
            : dump.Source.NodeId;
    }
}
