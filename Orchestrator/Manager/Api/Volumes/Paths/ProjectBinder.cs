using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>A service of a deployment, with the paths of the project folder that it mounts.</summary>
internal sealed record ProjectService(ServiceSpec Spec, ImmutableArray<HostPath> Paths)
{
    public ImmutableArray<string> Volumes { get; } =
    [
        .. VolumeMounts.Of(Spec, new(""), slot: 1).Where(mount => VolumeMounts.IsLocal(mount.Mount))
            .Select(mount => mount.Name),
    ];

    public bool MustShareNodeWith(ProjectService other) =>
        Paths.Any(path => other.Paths.Any(one => MountSources.Overlap(path.Source, one.Source)))
        || Volumes.Intersect(other.Volumes).Any() || DependsOn(other) || other.DependsOn(this);

    private bool DependsOn(ProjectService other) => Dependencies.Of(Spec).Any(one => one.Service == other.Spec.Name);
}

/// <summary>Gives the project paths of one deployment their records, before its services are stored. Only the client
/// knows which paths those are. Pure; single use.</summary>
/// <param name="state">the view of the stack's namespace</param>
/// <param name="origin">the node that has the project folder, or is most likely to have it</param>
/// <param name="facts">by path; empty if the client runs on the origin, which therefore has the files</param>
internal sealed class ProjectBinder(
    StateSnapshot state, Node origin, IReadOnlyDictionary<string, PathFacts> facts, DateTimeOffset now)
{
    private readonly PathChangeSet _paths = new(state, now);
    private readonly ILookup<string, Volume> _stored = PathCopies.All(state)
        .OrderByDescending(copy => (copy.IsManagedPath, copy.Meta.CreatedAt))
        .SelectMany(PathCopies.ServiceNames, (copy, name) => (copy, name))
        .ToLookup(use => use.name, use => use.copy);

    public List<string> Warnings { get; } = [];

    public List<(Volume Copy, string Service)> Bindings { get; } = [];

    public IEnumerable<Change> Bind(string ns, List<ProjectService> services)
    {
        services = services.FindAll(service => !ServiceOptions.VolumeFailover.Of(service.Spec));
        foreach (var (spec, paths) in services)
            if (ReplicaSharing.NeedsSeveralNodes(spec) && !paths.IsEmpty && state.Nodes.Count > 1
                && state.ServiceNamed(spec.Name) is null)
                Warnings.Add($"{spec.Name} runs on several nodes, so {paths[0].Source} is bound to none: each node "
                    + "needs its own copy. For a file, use a config instead");
        services.RemoveAll(service => ReplicaSharing.NeedsSeveralNodes(service.Spec));
        while (services.Find(service => !service.Paths.IsEmpty) is { } first)
        {
            var group = Graph.Reachable([first], one => services.Where(one.MustShareNodeWith), one => one.Spec.Name);
            services.RemoveAll(service => group.Exists(one => ReferenceEquals(one, service)));
            // Those that have a node choose first, and then those that the fewest nodes suit.
            var members = group.Where(service => !service.Paths.IsEmpty && !StaysUnbound(service))
                .OrderBy(service => (OwnCopyOf(service) is null, Eligible([service]).Count()));
            foreach (var service in members)
                Bind(service, group);
        }
        _paths.Prune(ns);
        return _paths.Changes;
    }

    private void Bind(ProjectService service, List<ProjectService> group)
    {
        var (spec, own) = (service.Spec, OwnCopyOf(service));
        var node = own is null ? Choose(service, group) : null;
        var (id, hostname) = node is null ? (own!.NodeId, own.Hostname) : (node.Id, node.Description.Hostname);
        foreach (var guess in _stored[spec.Name].Where(copy => copy.NodeId != id && !PathCopies.MayBeUsed(state, copy)))
            _paths.Unbind(guess, spec.Name);
        var separate = service.Paths.SelectMany(path => _paths.Around(spec.Namespace, path.Source)
            .Where(copy => copy.NodeId != id && (path.IsWritable || copy.HostPath!.IsWritable))).FirstOrDefault();
        if (own is null && separate is not null)
            Warnings.Add($"{spec.Name} and {separate.ServiceNames().First()} mount the same path, but constraints or "
                + $"volumes keep them on nodes {hostname} and {separate.Hostname}: they will not see each other's "
                + "files");
        if (own is null && state.Nodes.Count > 1 && group.Find(peer => LookLikeReplicas(peer.Spec, spec)
            && Bindings.Exists(other => other.Copy.NodeId == id && other.Service == peer.Spec.Name)) is { } member)
            Warnings.Add($"{spec.Name} and {member.Spec.Name} both run on node {hostname}, which has "
                + $"{service.Paths[0].Source}, so they fail together. To spread them, use a config instead");
        foreach (var path in service.Paths)
            Bindings.Add((_paths.Bind(spec.Namespace, spec.Name, path, id, hostname, isUsed: false), spec.Name));
    }

    /// <summary>The same image with separate volumes at one path suggests members of one database cluster.</summary>
    private static bool LookLikeReplicas(ServiceSpec one, ServiceSpec other) =>
        one.Template.Container.Image == other.Template.Container.Image
        && one.Template.Container.Mounts.Where(VolumeMounts.IsLocal).Any(own =>
            other.Template.Container.Mounts.Any(mount => mount.Target == own.Target && mount.Source != own.Source));

    /// <summary>A service stays on the node of its paths, even if its constraints exclude that node now. So does one
    /// that was removed, if it mounts one of them again, also from another checkout.</summary>
    private Volume? OwnCopyOf(ProjectService service)
    {
        var deployed = state.ServiceNamed(service.Spec.Name)?.Spec;
        var mounts = HostMount.AllOf(service.Spec).Concat(deployed is null ? [] : HostMount.AllOf(deployed)).ToList();
        return _stored[service.Spec.Name].FirstOrDefault(copy => PathCopies.MayBeUsed(state, copy)
            && (mounts.Exists(mount => mount.Reaches(copy))
                || service.Paths.Any(path => path.Name.Length > 0 && path.Name == copy.HostPath!.Name)));
    }

    /// <summary>The data of a service that has run without a record may be on any of its nodes.</summary>
    private bool StaysUnbound(ProjectService service) => !_stored[service.Spec.Name].Any()
        && state.ServiceNamed(service.Spec.Name)?.Spec is { } deployed && !ServiceOptions.VolumeFailover.Of(deployed)
        && HostMount.AllOf(deployed).Any(old => service.Paths.Any(path => path.Source == old.Source));

    /// <summary>The first node that the constraints allow: one with the service's own data, one with its paths, one
    /// with the data of its group, and then the one that most likely has the files.</summary>
    private Node Choose(ProjectService service, List<ProjectService> group)
    {
        var withData = DataNodesOf(service).Concat(PathNodesOf(service))
            .Concat(group.SelectMany(PathNodesOf)).Concat(group.SelectMany(DataNodesOf));
        return withData.OfType<Node>().FirstOrDefault(node => NodeEligibility.Allows(node, service.Spec))
            ?? Eligible(group).Concat(Eligible([service])).FirstOrDefault(origin);
    }

    private IEnumerable<Node?> DataNodesOf(ProjectService service) => service.Volumes.SelectMany(state.CopiesOf)
        .Where(copy => copy.IsBound).Select(copy => state.Node(copy.NodeId))
        .Concat(_stored[service.Spec.Name].Any() ? [] : PlacementRecords.NodesOf(state, service.Spec));

    /// <summary>Includes the service's absolute paths. Of the earlier guesses, only this deployment's count.</summary>
    private IEnumerable<Node?> PathNodesOf(ProjectService service) => HostMount.AllOf(service.Spec)
        .Where(mount => MountContents.IsData(mount.Path)).SelectMany(one => _paths.Around(service.Spec.Namespace, one))
        .Where(copy => PathCopies.MayBeUsed(state, copy) || Bindings.Exists(one => one.Copy.Key == copy.Key))
        .OrderBy(copy => !copy.HostPath!.IsWritable).Select(copy => state.Node(copy.NodeId));

    private IEnumerable<Node> Eligible(List<ProjectService> services)
    {
        var found = services.SelectMany(service => service.Paths)
            .Select(path => facts.GetValueOrDefault(path.Source)).OfType<PathFacts>().ToList();
        return state.Nodes.Values.Where(node => node.IsSchedulable || (facts.Count == 0 && node.Id == origin.Id))
            .Where(node => services.TrueForAll(service => NodeEligibility.RejectionOf(node, service.Spec) is null))
            .OrderBy(node => (found.Count(path => !path.ExistsOn(node)), node.Id != origin.Id));
    }
}
