using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Scheduling;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Scheduling;

/// <summary>What a filter's result depends on. A run is one scheduler pass over the pending tasks.</summary>
internal enum FilterScope
{
    /// <summary>Independent of the node: rejects all nodes or none, and may start rejecting during a run.</summary>
    Cluster,

    /// <summary>The node itself: constant during a run.</summary>
    Fixed,

    /// <summary>The node's free capacity: can change from pass to fail during a run, but not back.</summary>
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
internal sealed record NodeFilter(
    string Name, FilterScope Scope, Func<GroupNodes, Candidate, bool> Passes,
    Func<GroupNodes, int, string> Explain)
{
    /// <summary>The events after which a task that this filter has rejected is scheduled again.</summary>
    public required WakeEvents Wakes { get; init; }

    /// <summary>What a node lacks. Called only for nodes that the filter rejects.</summary>
    public required Func<GroupNodes, Candidate, RefusalDetail> Detail { get; init; }
}

/// <summary>The filters in order. The first one that rejects a node is the reported reason.</summary>
internal static class NodeFilters
{
    public static ImmutableArray<NodeFilter> All { get; } =
    [
        ClusterFilter("lost network", (group, _) => group.Request.MissingNetwork is null,
            WakeEvents.None, NetworkRefusals.LostNetwork),
        ClusterFilter("encryption", CanBeEncrypted, WakeEvents.NodeNetworks, NetworkRefusals.Encryption),
        ClusterFilter("addresses", HasFreeIpAddresses, WakeEvents.TaskEnds, NetworkRefusals.Addresses),
        ClusterFilter("published ports", AvoidsIngressPorts, WakeEvents.TaskEnds, NetworkRefusals.PublishedPort),
        // The scheduler only tries nodes that have the task's volumes. This filter supplies the reason for the others.
        Filter("volumes", FilterScope.Slot, HasVolumes, "volume not on",
            WakeEvents.Volumes, (group, candidate) => group.Data.MissingOn(candidate.Node.Id)!.Detail),
        new("ready", FilterScope.Fixed, IsReady, (_, n) => $"{Nodes(n)} not available for new tasks")
        {
            Wakes = WakeEvents.NodeReady,
            Detail = (_, candidate) => RefusalDetails.NotReady(candidate),
        },
        PressureAllowance.Disk,
        PressureAllowance.Memory,
        SecurityFilters.ProcessRuntime,
        Filter("resources", FilterScope.Capacity, HasResources, "insufficient resources on",
            WakeEvents.TaskEnds | WakeEvents.Capacity, RefusalDetails.Resources),
        Filter("constraints", FilterScope.Fixed, MeetsConstraints, "scheduling constraints not satisfied on",
            WakeEvents.NodeLabels, RefusalDetails.Constraints),
        Filter("affinities", FilterScope.Group, MeetsAffinities, "affinities not satisfied on",
            WakeEvents.TaskPlaced | WakeEvents.TaskEnds | WakeEvents.NodeLabels | WakeEvents.NodeContent
                | WakeEvents.NodeReady,
            RefusalDetails.Affinities),
        Filter("platform", FilterScope.Fixed, MatchesPlatform, "unsupported platform on",
            WakeEvents.NodeLabels, RefusalDetails.Platform),
        Filter("plugins", FilterScope.Fixed, HasPlugins, "missing plugin on",
            WakeEvents.NodeContent, RefusalDetails.Plugins),
        Filter("networks", FilterScope.Fixed, SupportsNetworks, "networking unavailable on",
            WakeEvents.NodeNetworks, (_, candidate) => NetworkRefusals.Node(candidate.Node)),
        Filter("pull policy", FilterScope.Fixed, SupportsPullPolicy, "unsupported pull policy on",
            WakeEvents.NodeReady, (_, candidate) => RefusalDetails.PullPolicy(candidate)),
        Filter("pushed image", FilterScope.Fixed, RunsPushedImages, "pushed images not supported on",
            WakeEvents.NodeLabels, (_, candidate) => RefusalDetails.PushedImages(candidate)),
        SecurityFilters.AgentVersion,
        SecurityFilters.HostAccess,
        Filter("secrets and configs", FilterScope.Fixed, SupportsFiles, "secrets and configs not supported on",
            WakeEvents.NodeReady, (_, candidate) => RefusalDetails.Files(candidate)),
        Filter("templates", FilterScope.Fixed, SupportsTemplates, "unsupported template on",
            WakeEvents.NodeReady, (_, candidate) => RefusalDetails.Conditions(candidate)),
        Filter("version", FilterScope.Fixed, (group, candidate) => MissingFeature(group, candidate) is null,
            "swarmnet is too old on", WakeEvents.NodeReady,
            (group, candidate) => RefusalDetails.Version(candidate, MissingFeature(group, candidate)!)),
        Filter("ports", FilterScope.Group, HasFreeHostPorts, "host-mode port already in use on",
            WakeEvents.TaskEnds | WakeEvents.NodeLabels, RefusalDetails.Ports),
        Filter("replicas", FilterScope.Group, IsBelowMaxReplicas, "max replicas per node limit exceeded on",
            WakeEvents.TaskEnds, RefusalDetails.Replicas),
        Filter("dependencies", FilterScope.Group, MeetsDependencies, "no task to share a network or volumes with on",
            WakeEvents.TaskPlaced | WakeEvents.TaskEnds, RefusalDetails.Dependencies),
        Filter("slots", FilterScope.Capacity, IsBelowMaxTasks, "no free slot on", // like the kubelet's maxPods
            WakeEvents.TaskEnds | WakeEvents.NodeLabels, (_, candidate) => RefusalDetails.Slots(candidate)),
    ];

    public static ImmutableArray<NodeFilter> Cluster { get; } = Of(FilterScope.Cluster);

    public static ImmutableArray<NodeFilter> Fixed { get; } = Of(FilterScope.Fixed);

    public static ImmutableArray<NodeFilter> Capacity { get; } = Of(FilterScope.Capacity);

    public static ImmutableArray<NodeFilter> Group { get; } = Of(FilterScope.Group);

    public static bool PassAll(this ImmutableArray<NodeFilter> filters, GroupNodes group, Candidate candidate) =>
        filters.FirstFailing(group, candidate) is null;

    public static NodeFilter? FirstFailing(
        this ImmutableArray<NodeFilter> filters, GroupNodes group, Candidate candidate)
    {
        foreach (var filter in filters)
            if (!filter.Passes(group, candidate))
                return filter;
        return null;
    }

    private static NodeFilter Filter(string name, FilterScope scope, Func<GroupNodes, Candidate, bool> passes,
        string message, WakeEvents wakes, Func<GroupNodes, Candidate, RefusalDetail> detail) =>
        new(name, scope, passes, (_, count) => $"{message} {Nodes(count)}") { Wakes = wakes, Detail = detail };

    private static NodeFilter ClusterFilter(
        string name, Func<GroupNodes, Candidate, bool> passes, WakeEvents wakes, Func<GroupNodes, RefusalDetail> why) =>
        new(name, FilterScope.Cluster, passes, (group, _) => why(group).ToString())
        {
            Wakes = wakes, Detail = (group, _) => why(group),
        };

    private static bool HasVolumes(GroupNodes group, Candidate candidate) =>
        group.Data.MissingOn(candidate.Node.Id) is null;

    private static bool IsReady(GroupNodes group, Candidate candidate) => candidate.Node.IsAvailable;

    private static bool RunsPushedImages(GroupNodes group, Candidate candidate) =>
        !group.Request.Spec.Template.AnyContainer(static container => PushedReference.IsPushed(container.Image))
        || candidate.Node.Description.EngineLabels.ContainsKey(PushedImage.SupportLabel);

    private static bool HasResources(GroupNodes group, Candidate candidate) =>
        HasResources(group.Request, candidate.Usage, candidate.Capacity);

    public static bool HasResources(SchedulingRequest request, NodeUsage usage, NodeResources capacity)
    {
        if (request.ReservesNothing)
            return true;
        if (!HasRoomFor(request.NanoCpus, usage.NanoCpus, capacity.NanoCpus)
            || !HasRoomFor(request.MemoryBytes, usage.MemoryBytes, capacity.MemoryBytes))
            return false;
        foreach (var wanted in request.Generic)
            if (wanted.Count > Grants.FreeOf(wanted.Kind, capacity, usage))
                return false;
        return true;
    }

    public static bool HasRoomFor(long wanted, long used, long capacity) => wanted == 0 || wanted <= capacity - used;

    private static bool MeetsConstraints(GroupNodes group, Candidate candidate)
    {
        foreach (var constraint in group.Request.Constraints)
            if (constraint?.Matches(candidate.Node) != true)
                return false;
        return true;
    }

    private static bool MeetsDependencies(GroupNodes group, Candidate candidate) => group.MeetsDependencies(candidate);

    private static bool MeetsAffinities(GroupNodes group, Candidate candidate) => group.MeetsAffinities(candidate);

    private static bool MatchesPlatform(GroupNodes group, Candidate candidate) =>
        Platforms.MatchAny(group.Request.Platforms, candidate.Node.Description.Platform);

    /// <summary>A node that reports no plugins is assumed to have all of them.</summary>
    private static bool HasPlugins(GroupNodes group, Candidate candidate) =>
        group.Request.Plugins.IsEmpty
        || candidate.Node.Description.Plugins.IsEmpty
        || group.Request.Plugins.All(wanted => NeededPlugins.IsInstalled(wanted, candidate.Node.Description.Plugins));

    private static bool CanBeEncrypted(GroupNodes group, Candidate candidate) =>
        group.Request.EncryptedNetwork is null || group.Networks.UnencryptedNodes.IsEmpty;

    private static bool HasFreeIpAddresses(GroupNodes group, Candidate candidate) =>
        group.Request.Networks.IsEmpty || group.Networks.FirstFull(group.Request.Networks) is null;

    /// <summary>Another service's ingress port is taken on every node.</summary>
    private static bool AvoidsIngressPorts(GroupNodes group, Candidate candidate)
    {
        foreach (var port in group.Request.Ports)
            if (group.Networks.PublisherOf(port) is { } other && other.Id != group.Request.Service)
                return false;
        return true;
    }

    /// <summary>Version 0.1 reports no networking, and version 0.2 supports no extra subnets.</summary>
    private static bool SupportsNetworks(GroupNodes group, Candidate candidate)
    {
        if (!group.Request.UsesNetworks)
            return true;
        if (group.Request.Networks.IsEmpty)
            return candidate.Node.Description.Networking is not null;
        return candidate.Node is { Number: > 0, Description.Networking.Error.Length: 0 }
            && (candidate.Node.Description.Networking.SupportsExtraSubnets
                || group.Request.Networks.All(static network => network.ExtraSubnets.IsEmpty));
    }

    private static bool SupportsPullPolicy(GroupNodes group, Candidate candidate) =>
        Supports(AgentAbilities.PullPolicies, group, candidate);

    private static bool SupportsFiles(GroupNodes group, Candidate candidate) =>
        Supports(AgentAbilities.TaskFiles, group, candidate);

    private static bool SupportsTemplates(GroupNodes group, Candidate candidate) =>
        Supports(AgentAbilities.Conditions, group, candidate)
        || !group.Request.Spec.Template.AnyContainer(TemplateExpander.HasConditions);

    /// <returns>the first feature that the tasks need and the node's version lacks; null if there is none</returns>
    private static string? MissingFeature(GroupNodes group, Candidate candidate)
    {
        var (request, node) = (group.Request, candidate.Node.Description);
        if (Lacks(AgentAbilities.Pods) && PodFeatureOf(request) is { } podFeature)
            return podFeature;
        if (node.Runtime == NodeDescription.ProcessRuntime && !node.Abilities.HasFlag(AgentAbilities.Volumes)
            && request.Spec.Template.HasMounts())
            return "mounts for process tasks";
        return request.RequiredAbilities switch
        {
            _ when Lacks(AgentAbilities.ProbesAndFencing) => "probes and exclusive tasks",
            _ when Lacks(AgentAbilities.NoNewPrivileges) => "no-new-privileges",
            _ when Lacks(AgentAbilities.Gateway) => "domains, the mesh and network policies",
            _ when Lacks(AgentAbilities.ServiceNames) => "service names",
            _ when request.RequiredAbilities.HasFlag(AgentAbilities.ServiceNames) && Lacks(AgentAbilities.DataSafety) =>
                "service names for single replicas",
            _ when Lacks(AgentAbilities.SecretDrivers) => "secrets with a driver",
            _ when Lacks(AgentAbilities.RoleProbes) => "role probes and primary.SERVICE",
            _ when Lacks(AgentAbilities.OneOffs) => OneOffLabels.Feature,
            _ when Lacks(Uploads.Ability) && request.Spec.Template.HasUploads() => Uploads.Feature,
            // Pull policies have their own filter.
            _ => OptionRules.LabelRequiring(
                request.RequiredAbilities & ~node.Abilities & ~AgentAbilities.PullPolicies, request.Spec),
        };

        bool Lacks(AgentAbilities ability) => !Supports(ability, group, candidate);
    }

    private static string? PodFeatureOf(SchedulingRequest request)
    {
        if (PodFeatures.FirstUsedBy(request.Spec.Template) is { } feature)
            return feature;
        if (request.HasPodFieldsInFiles)
            return PodFeatures.TemplateFields;
        return ContainerUser.HasOnlyGroup(request.Spec.Template.Container.User) ? "a group without a user" : null;
    }

    /// <summary>The node's agent reports this feature flag, or the tasks do not need it.</summary>
    private static bool Supports(AgentAbilities ability, GroupNodes group, Candidate candidate) =>
        (group.Request.RequiredAbilities & ability & ~candidate.Node.Description.Abilities) == 0;

    private static bool HasFreeHostPorts(GroupNodes group, Candidate candidate)
    {
        foreach (var port in group.Request.Ports)
            if (!candidate.Usage.IsFree(port) || group.Networks.IsGatewayPort(port, candidate.Node))
                return false;
        return group.Request.PortRanges.IsEmpty
            || Grants.TryChoosePorts(group, candidate.Node, candidate.Usage, 0, out _);
    }

    private static bool IsBelowMaxReplicas(GroupNodes group, Candidate candidate) =>
        group.Request.MaxReplicasPerNode == 0
        || (ulong)group.TasksOn(candidate) < group.Request.MaxReplicasPerNode;

    private static bool IsBelowMaxTasks(GroupNodes group, Candidate candidate) =>
        candidate.Usage.Tasks < candidate.MaxTasks;

    private static ImmutableArray<NodeFilter> Of(FilterScope scope) => [.. All.Where(filter => filter.Scope == scope)];

    public static string Nodes(int count) => count == 1 ? "1 node" : $"{count} nodes";
}
