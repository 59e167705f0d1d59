using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Core.Images;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling;

/// <summary>What a filter's result depends on. A cycle is one scheduler pass over the pending tasks.</summary>
internal enum FilterScope
{
    /// <summary>Independent of the node: rejects all nodes or none, and may start rejecting during a cycle.</summary>
    Cluster,

    /// <summary>The node itself: constant during a cycle.</summary>
    Static,

    /// <summary>The node's free capacity: can change from pass to fail during a cycle, but not back.</summary>
    Capacity,

    /// <summary>Also depends on where the tasks of the group are placed.</summary>
    Group,

    /// <summary>The one replica that is being placed, because each may have its own volumes.</summary>
    Slot,
}

/// <summary>One reason why a node cannot take a task, like a filter plugin of kube-scheduler. It tests a node
/// (candidate) for a group: the pending tasks of one service that have identical requirements.</summary>
/// <param name="Name">identifies the filter in rejection counts</param>
/// <param name="Passes">pure; false rejects the node</param>
/// <param name="Explain">the rejection message for a number of nodes</param>
/// <param name="RequeueOn">the events after which a task that this filter has rejected is scheduled again</param>
/// <param name="Detail">what a node lacks; called only for nodes that the filter rejects</param>
internal sealed record NodeFilter(
    string Name, FilterScope Scope, Func<TaskGroupContext, Candidate, bool> Passes,
    Func<TaskGroupContext, int, string> Explain, RequeueEvents RequeueOn,
    Func<TaskGroupContext, Candidate, RejectionDetail> Detail)
{
    /// <param name="message">the rejection message, without the number of nodes at its end</param>
    public static NodeFilter Of(string name, FilterScope scope, Func<TaskGroupContext, Candidate, bool> passes,
        string message, RequeueEvents requeueOn, Func<TaskGroupContext, Candidate, RejectionDetail> detail) =>
        new(name, scope, passes, (_, count) => $"{message} {NodeFilters.Nodes(count)}", requeueOn, detail);
}

/// <summary>The filters in order. The first one that rejects a node is the reported reason.</summary>
internal static class NodeFilters
{
    public static ImmutableArray<NodeFilter> All { get; } =
    [
        ClusterFilter("lost network", (group, _) => group.Request.MissingNetwork is null,
            RequeueEvents.None, NetworkRejections.LostNetwork),
        ClusterFilter("encryption", CanBeEncrypted, RequeueEvents.NodeNetworks, NetworkRejections.Encryption),
        ClusterFilter("addresses", HasFreeIpAddresses, RequeueEvents.TaskEnds, NetworkRejections.Addresses),
        ClusterFilter("published ports", AvoidsIngressPorts, RequeueEvents.TaskEnds, NetworkRejections.PublishedPort),
        // The scheduler only tries nodes that have the task's volumes. This filter supplies the reason for the others.
        NodeFilter.Of("volumes", FilterScope.Slot,
            (group, candidate) => group.Locality.MissingOn(candidate.Node.Id) is null,
            "volume not on", RequeueEvents.Volumes,
            (group, candidate) => group.Locality.MissingOn(candidate.Node.Id)!.Detail),
        NodeFilter.Of("version", FilterScope.Static,
            (_, candidate) => candidate.Node is not { IsReady: true, IsOutdated: true }, "swarmnet is outdated on",
            RequeueEvents.NodeReady, (_, candidate) => RejectionDetails.Outdated(candidate)),
        new("ready", FilterScope.Static, (_, candidate) => candidate.Node.IsAvailable,
            (_, n) => $"{Nodes(n)} not available for new tasks",
            RequeueEvents.NodeReady, (_, candidate) => RejectionDetails.NotReady(candidate)),
        PressureToleration.Disk,
        PressureToleration.Memory,
        SecurityFilters.ProcessRuntime,
        NodeFilter.Of("resources", FilterScope.Capacity, HasResources, "insufficient resources on",
            RequeueEvents.TaskEnds | RequeueEvents.Capacity, ResourceShortage.Of),
        NodeFilter.Of("constraints", FilterScope.Static, MeetsConstraints, "scheduling constraints not satisfied on",
            RequeueEvents.NodeLabels, RejectionDetails.Constraints),
        NodeFilter.Of("affinities", FilterScope.Group, (group, candidate) => group.Affinities.AreMet(candidate),
            "affinities not satisfied on",
            RequeueEvents.TaskPlaced | RequeueEvents.TaskEnds | RequeueEvents.NodeLabels | RequeueEvents.NodeReady
                | RequeueEvents.NodeContent, // a node's content is its images and plugins
            RejectionDetails.Affinities),
        NodeFilter.Of("platform", FilterScope.Static, MatchesPlatform, "unsupported platform on",
            RequeueEvents.NodeLabels, RejectionDetails.Platform),
        NodeFilter.Of("plugins", FilterScope.Static, HasPlugins, "missing plugin on",
            RequeueEvents.NodeContent, RejectionDetails.Plugins),
        NodeFilter.Of("networks", FilterScope.Static, SupportsNetworks, "networking unavailable on",
            RequeueEvents.NodeNetworks, (_, candidate) => NetworkRejections.Node(candidate.Node)),
        NodeFilter.Of("overlay traffic", FilterScope.Static,
            (group, candidate) => group.Request.Networks.IsEmpty || !group.Networks.IsCutOff(candidate.Node),
            "overlay traffic stopped for lack of WireGuard on", RequeueEvents.NodeNetworks,
            (group, _) => NetworkRejections.CutOff(group)),
        NodeFilter.Of("pushed image", FilterScope.Static, RunsPushedImages, "pushed images not supported on",
            RequeueEvents.NodeLabels, (_, candidate) => RejectionDetails.PushedImages(candidate)),
        SecurityFilters.HostAccess,
        IsolationFilters.Runtime,
        NodeFilter.Of("secrets and configs", FilterScope.Static, ProvidesFiles,
            "secrets and configs not supported on", RequeueEvents.NodeReady, (_, _) => RejectionDetails.Files()),
        NodeFilter.Of("ports", FilterScope.Group, HasFreeHostPorts, "host-mode port already in use on",
            RequeueEvents.TaskEnds | RequeueEvents.NodeLabels, RejectionDetails.Ports),
        NodeFilter.Of("replicas", FilterScope.Group, IsBelowMaxReplicas, "max replicas per node limit exceeded on",
            RequeueEvents.TaskEnds, RejectionDetails.Replicas),
        NodeFilter.Of("dependencies", FilterScope.Group, (group, candidate) => group.Dependencies.AreMet(candidate),
            "no task to share a network or volumes with on",
            RequeueEvents.TaskPlaced | RequeueEvents.TaskEnds | RequeueEvents.Volumes, RejectionDetails.Dependencies),
        NodeFilter.Of("slots", FilterScope.Capacity, IsBelowMaxTasks, "no free slot on", // like Kubernetes' maxPods
            RequeueEvents.TaskEnds | RequeueEvents.NodeLabels, (_, candidate) => RejectionDetails.Slots(candidate)),
    ];

    public static ImmutableArray<NodeFilter> Cluster { get; } = Of(FilterScope.Cluster);

    public static ImmutableArray<NodeFilter> Static { get; } = Of(FilterScope.Static);

    public static ImmutableArray<NodeFilter> Capacity { get; } = Of(FilterScope.Capacity);

    public static ImmutableArray<NodeFilter> Group { get; } = Of(FilterScope.Group);

    public static bool PassAll(this ImmutableArray<NodeFilter> filters, TaskGroupContext group, Candidate candidate) =>
        filters.FirstFailing(group, candidate) is null;

    public static NodeFilter? FirstFailing(
        this ImmutableArray<NodeFilter> filters, TaskGroupContext group, Candidate candidate)
    {
        foreach (var filter in filters)
            if (!filter.Passes(group, candidate))
                return filter;
        return null;
    }

    /// <summary>Repeats the filters that a placement can change: free capacity, and where the tasks are.</summary>
    public static bool Fits(TaskGroupContext group, Candidate candidate) =>
        Capacity.PassAll(group, candidate) && Group.PassAll(group, candidate);

    /// <summary>Whether a task would fit if the node had this allocation. The filters read the allocation from the
    /// node, so it is swapped in for the duration of the test.</summary>
    public static bool FitsWith(NodeAllocation allocated, TaskGroupContext group, Candidate candidate)
    {
        var actual = candidate.Allocated;
        candidate.Allocated = allocated;
        var fits = Fits(group, candidate);
        candidate.Allocated = actual;
        return fits;
    }

    private static NodeFilter ClusterFilter(string name, Func<TaskGroupContext, Candidate, bool> passes,
        RequeueEvents requeueOn, Func<TaskGroupContext, RejectionDetail> why) =>
        new(name, FilterScope.Cluster, passes, (group, _) => why(group).ToString(), requeueOn,
            (group, _) => why(group));

    private static bool RunsPushedImages(TaskGroupContext group, Candidate candidate) =>
        !group.Request.Spec.Template.AnyContainer(static container => PushedReference.IsPushed(container.Image))
        || candidate.Node.Description.EngineLabels.ContainsKey(PushedImage.SupportLabel);

    private static bool HasResources(TaskGroupContext group, Candidate candidate) =>
        HasResources(group.Request, candidate.Allocated, candidate.Capacity);

    public static bool HasResources(SchedulingRequest request, NodeAllocation allocated, NodeResources capacity)
    {
        if (request.ReservesNothing)
            return true;
        if (!HasRoomFor(request.NanoCpus, allocated.NanoCpus, capacity.NanoCpus)
            || !HasRoomFor(request.MemoryBytes, allocated.MemoryBytes, capacity.MemoryBytes))
            return false;
        foreach (var requested in request.Generic)
            if (requested.Count > NodeAllocator.FreeOf(requested.Kind, capacity, allocated))
                return false;
        return true;
    }

    public static bool HasRoomFor(long requested, long used, long capacity) =>
        requested == 0 || requested <= capacity - used;

    private static bool MeetsConstraints(TaskGroupContext group, Candidate candidate)
    {
        foreach (var constraint in group.Request.Constraints)
            if (constraint?.Matches(candidate.Node) != true)
                return false;
        return true;
    }

    private static bool MatchesPlatform(TaskGroupContext group, Candidate candidate) =>
        Platforms.MatchAny(group.Request.Platforms, candidate.Node.Description.Platform);

    /// <summary>A node that reports no plugins is assumed to have all of them.</summary>
    private static bool HasPlugins(TaskGroupContext group, Candidate candidate) =>
        group.Request.Plugins.IsEmpty
        || candidate.Node.Description.Plugins.IsEmpty
        || group.Request.Plugins.All(plugin => NeededPlugins.IsInstalled(plugin, candidate.Node.Description.Plugins));

    private static bool CanBeEncrypted(TaskGroupContext group, Candidate candidate) =>
        group.Request.EncryptedNetwork is null || group.Networks.UnencryptedNodes.IsEmpty;

    private static bool HasFreeIpAddresses(TaskGroupContext group, Candidate candidate) =>
        group.Request.Networks.IsEmpty || group.Networks.FirstFull(group.Request.Networks) is null;

    /// <summary>Another service's ingress port is taken on every node.</summary>
    private static bool AvoidsIngressPorts(TaskGroupContext group, Candidate candidate)
    {
        foreach (var port in group.Request.Ports)
            if (group.Networks.PublisherOf(port) is { } other && other.Id != group.Request.Service)
                return false;
        return true;
    }

    /// <summary>For an overlay network, the node also needs its overlay node number, which is 0 until the leader has
    /// assigned it.</summary>
    private static bool SupportsNetworks(TaskGroupContext group, Candidate candidate)
    {
        if (!group.Request.UsesNetworks)
            return true;
        if (group.Request.Networks.IsEmpty)
            return candidate.Node.Description.Networking is not null;
        return candidate.Node is { Number: > 0, Description.Networking.Error.Length: 0 };
    }

    private static bool ProvidesFiles(TaskGroupContext group, Candidate candidate) =>
        !group.Request.RequiredCapabilities.HasFlag(AgentCapabilities.TaskFiles)
        || candidate.Node.Description.Capabilities.HasFlag(AgentCapabilities.TaskFiles);

    private static bool HasFreeHostPorts(TaskGroupContext group, Candidate candidate)
    {
        foreach (var port in group.Request.Ports)
            if (!candidate.Allocated.IsFree(port) || group.Networks.IsGatewayPort(port, candidate.Node))
                return false;
        return group.Request.PortRanges.IsEmpty
            || NodeAllocator.TryChoosePorts(group, candidate.Node, candidate.Allocated, 0, out _);
    }

    private static bool IsBelowMaxReplicas(TaskGroupContext group, Candidate candidate) =>
        group.Request.MaxReplicasPerNode == 0
        || (ulong)group.TasksOn(candidate) < group.Request.MaxReplicasPerNode;

    private static bool IsBelowMaxTasks(TaskGroupContext group, Candidate candidate) =>
        candidate.Allocated.Tasks < candidate.MaxTasks;

    private static ImmutableArray<NodeFilter> Of(FilterScope scope) => [.. All.Where(filter => filter.Scope == scope)];

    public static string Nodes(int count) => count == 1 ? "1 node" : $"{count} nodes";
}
