using Orchestrator.Control.Scheduling;

namespace Orchestrator.Control.Volumes;

/// <summary>Collects a deployment's warnings about pins. A pin keeps a service on the node that has the files of its
/// bind mounts (paths). Messages call such a path bound.</summary>
/// <param name="newRecords">the pins that this deployment has decided so far, by service</param>
internal sealed class PinWarnings(StateSnapshot state, SortedDictionary<string, PlacementRecord> newRecords)
{
    private readonly List<ServiceSpec> _newlyPinned = [];

    public List<string> Messages { get; } = [];

    /// <summary>For a service whose replicas need several nodes. Only its first deployment warns.</summary>
    public void AddForUnpinnable(ServicePaths service)
    {
        if (!service.Paths.IsEmpty && state.Nodes.Count > 1 && state.ServiceNamed(service.Spec.Name) is null)
            Messages.Add($"{service.Spec.Name} runs on several nodes, so {service.Paths[0].Source} is bound to none: "
                + "each node needs its own copy. For a file, use a config instead");
    }

    /// <summary>For a new service that gets no pin, because all its eligible nodes have its paths.</summary>
    public void AddForSpread(ServicePaths service)
    {
        foreach (var path in IsReported(service) ? [] : service.Paths)
        {
            var hosts = service.Facts[path.Source].HostsWithContent(state);
            var isUneven = hosts.Count > 0 && hosts.Count < state.Nodes.Values.Count(service.ExistOn);
            Messages.Add($"service {service.Spec.Name} is not bound to a node by {path.Source}, which exists on every "
                + "eligible node" + (isUneven ? $" but has content only on {string.Join(", ", hosts)}" : "")
                + ". Each task uses its own node's files. If tasks must share them, add a placement constraint");
        }
    }

    public void AddForKeptPin(ServicePaths service, HostPathPin pin)
    {
        if (!IsReported(service))
            AddForAbsolutePaths(service, pin);
    }

    /// <param name="others">the records of the other services that are pinned for one of the same paths</param>
    public void AddForNewPin(ServicePaths service, HostPathPin pin, IEnumerable<PlacementRecord> others)
    {
        if (IsReported(service) && HostPathPins.Of(state, service.Spec) is not null)
            return;
        var (name, source) = (service.Spec.Name, service.Paths[0].Source);
        var separated = others.FirstOrDefault(
            other => other.Pin!.NodeId != pin.NodeId && HostPathPins.ShareData(service.Paths, other.Pin.Paths));
        if (separated is not null)
            Messages.Add($"{name} and {separated.DisplayName} mount the same path, but constraints or volumes keep "
                + $"them on nodes {pin.Hostname} and {separated.Pin!.Hostname}: they will not see each other's files");
        AddForAbsolutePaths(service, pin);
        if (state.Nodes.Count <= 1 || service.AbsolutePaths.Any())
            return;
        var onSameNode = _newlyPinned.Where(other => newRecords[HostPathPins.KeyOf(other)].Pin?.NodeId == pin.NodeId);
        if (onSameNode.FirstOrDefault(other => LookLikeReplicas(other, service.Spec)) is { } peer)
            Messages.Add($"{name} and {peer.Name} both run on node {pin.Hostname}, which has {source}, so they fail "
                + "together. To spread them, use a config instead");
        if (AutoscaleOptions.MaxConcurrency(service.Spec) > 1)
            Messages.Add($"all replicas of {name} run on the node that has {source}. If every node has it, set "
                + $"{ServiceOptions.VolumeFailover.Label}: \"true\" under deploy.labels");
        _newlyPinned.Add(service.Spec);
    }

    /// <summary>The creation of such a service had its own warnings.</summary>
    private bool IsReported(ServicePaths service) =>
        service.IsUnplaced && state.ServiceNamed(service.Spec.Name) is not null;

    private void AddForAbsolutePaths(ServicePaths service, HostPathPin pin)
    {
        var spec = service.Spec;
        foreach (var path in service.AbsolutePaths)
            if (service.Facts[path.Source].HostsWithContent(state) is [var first, ..] hosts
                && !hosts.Contains(pin.Hostname))
                Messages.Add($"{spec.Name} starts on node {pin.Hostname}, but {path.Source} has content only on "
                    + $"{string.Join(", ", hosts)}. To use that data, run: swarmnet volume reset --node {first} "
                    + $"{ShellWords.Quote(path.Source)}{Namespaces.Flag(spec.Namespace)}");
        var isChosen = pin.Alternatives.IsEmpty || pin.HasProjectPaths;
        if (service.AbsolutePaths.FirstOrDefault(path => path.IsWritable) is { } written
            && state.Nodes.Values.Count(node => NodeEligibility.Allows(node, spec)) > 1)
            Messages.Add($"{spec.Name} writes to {written.Source}, so it stays on "
                + (isChosen ? $"node {pin.Hostname}" : "the node where it first runs")
                + $". To let it run on other nodes, give it the label {ServiceOptions.VolumeFailover.Label}=true");
    }

    /// <summary>The same image with separate volumes at one path suggests members of one database cluster.</summary>
    private static bool LookLikeReplicas(ServiceSpec first, ServiceSpec second)
    {
        var (one, other) = (first.Template.Container, second.Template.Container);
        return one.Image == other.Image && one.Mounts.Where(VolumeMounts.IsLocal)
            .Any(own => other.Mounts.Any(mount => mount.Target == own.Target && mount.Source != own.Source));
    }
}
