using Orchestrator.Core.Images;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling.Affinities;

/// <summary>Finds the nodes that match an affinity to a service, task or image, as for Kubernetes' pod (anti-)affinity.
/// Tasks placed earlier in this scheduling cycle count too. A node is an index into the candidate table.</summary>
/// <remarks>The value <c>self</c> stands for the service or stack of the tasks that are being placed.</remarks>
/// <param name="state">the view of one namespace</param>
internal sealed class AffinityIndex(StateSnapshot state, CandidateTable table, CyclePlacements placed)
{
    private readonly Dictionary<string, ILookup<string?, int>> _nodesByDomain = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ServiceId[]> _servicesByAffinity = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int[]> _nodesByImage = new(StringComparer.Ordinal);
    private readonly Dictionary<(ServiceId, ulong), string[]> _imageNames = [];
    private readonly Dictionary<string, (HashSet<int> Nodes, int PlacementsChecked)> _nodesByTask =
        new(StringComparer.Ordinal);
    private readonly Dictionary<string, ILookup<string, Service>> _servicesByLabel = new(StringComparer.Ordinal);

    /// <summary>Resolves the affinities of a group of identical pending tasks.</summary>
    public GroupAffinities For(SchedulingRequest request)
    {
        var parsed = PlacementLabels.Parsed(request.Spec);
        if (parsed.All.IsEmpty && !parsed.HasInvalid)
            return GroupAffinities.None;
        return new GroupAffinities(
            [.. parsed.All.Select(affinity => TermOf(affinity, request))], this, parsed.HasInvalid);
    }

    /// <summary>The services that the request's tasks have a required affinity to (not an anti-affinity).</summary>
    public IEnumerable<ServiceId> NeededBy(SchedulingRequest request) => PlacementLabels.Parsed(request.Spec).All
        .Where(affinity => affinity is { IsSoft: false, IsNegative: false })
        .SelectMany(affinity => affinity.Key switch
        {
            AffinityKey.Image => [],
            AffinityKey.Task =>
                state.Tasks.Values.Where(task => MatchesTask(affinity, task)).Select(task => task.ServiceId),
            _ => ServicesOf(affinity, request),
        });

    /// <summary>The nodes of a topology domain: those with one value of an attribute, such as one zone.</summary>
    public IEnumerable<int> NodesIn(NodeAttribute topology, string domain)
    {
        var nodes = _nodesByDomain.Entry(topology.Key) ??=
            table.All.ToLookup(candidate => topology.ValueOf(candidate.Node), candidate => candidate.Index);
        return nodes[domain];
    }

    public IEnumerable<int> NodesWithout(NodeAttribute topology) => table.All
        .Where(candidate => topology.ValueOf(candidate.Node) is null).Select(candidate => candidate.Index);

    private AffinityTerm TermOf(Affinity affinity, SchedulingRequest request)
    {
        var matchesOwnService = Matches(affinity, request.Service, request.Spec, request);
        var term = new AffinityTerm(affinity, matchesOwnService, table);
        term.AddAll(affinity.Key switch
        {
            AffinityKey.Image => NodesByImage(affinity),
            AffinityKey.Task => NodesByTask(affinity),
            _ => ServicesOf(affinity, request).SelectMany(service => NodesOf(service, affinity)),
        });
        // Standalone containers (docker run) count only for the default namespace, which is stored as "".
        if (!state.Standalones.IsEmpty && request.Spec.Namespace.Length == 0)
            term.AddAll(state.Standalones.Values.Where(container => Matches(affinity, container))
                .Select(container => table.Find(container.NodeId)?.Index).OfType<int>());
        return term;
    }

    /// <summary>A stopped container matches affinities, as in classic Swarm, but not anti-affinities.</summary>
    private static bool Matches(Affinity affinity, StandaloneContainer container) =>
        (container.IsActive || !affinity.IsNegative) && affinity.Key switch
        {
            AffinityKey.Task => affinity.MatchesAny(
                [container.Name, container.ContainerId, string.Concat(container.ContainerId.Take(12))]),
            AffinityKey.Label =>
                container.Labels.TryGetValue(affinity.Label, out var value) && affinity.MatchesAny([value]),
            AffinityKey.Image => affinity.MatchesAny(ImageName.NamesOf(container.Image).AsSpan()),
            _ => false,
        };

    /// <summary>An anti-affinity also counts lost nodes, because replaced tasks may still be running there.</summary>
    private IEnumerable<int> NodesOf(ServiceId service, Affinity affinity) => state.TaskCountsByNode(service)
        .Select(countOnNode => table.Find(countOnNode.Key)).OfType<Candidate>()
        .Where(candidate => affinity.IsNegative || candidate.Node.IsReady || HasDesiredTask(service, candidate))
        .Select(candidate => candidate.Index)
        .Concat(placed.Of(service).Select(placement => placement.Node));

    private bool HasDesiredTask(ServiceId service, Candidate candidate) => state.TasksOn(candidate.Node.Id).Values
        .Any(task => task.ServiceId == service && task.IsDesiredToRun() && !HasReplacement(task));

    /// <summary>A task on a lost node is still desired, but must not attract its replacement to that node.</summary>
    private bool HasReplacement(ServiceTask task) => state.TasksOf(task.ServiceId).Values
        .Any(other => other.Id != task.Id && other.SlotKey == task.SlotKey && other.IsDesiredToRun());

    private int[] NodesByImage(Affinity affinity) => _nodesByImage.Entry(affinity.Text) ??= table.All
        .Where(candidate => affinity.MatchesAny(candidate.Node.Description.Images.AsSpan())
            || state.TasksOn(candidate.Node.Id).Values.Any(task => UsesImage(affinity, task)))
        .Select(candidate => candidate.Index).ToArray();

    /// <summary>Tasks are checked too, because an engine lists no tag for an image that was pulled by digest.</summary>
    private bool UsesImage(Affinity affinity, ServiceTask task)
    {
        if (!task.Status.State.HoldsResources())
            return false;
        var names = _imageNames.Entry((task.ServiceId, task.Revision)) ??=
            [.. state.SpecOf(task).Template.AllImages().SelectMany(image => ImageName.NamesOf(image))];
        return affinity.MatchesAny(names.AsSpan());
    }

    private ServiceId[] ServicesOf(Affinity affinity, SchedulingRequest request)
    {
        var key = affinity.IncludesSelf ? $"{affinity.Text}\n{request.Service.Value}" : affinity.Text;
        return _servicesByAffinity.Entry(key) ??= FindServices(affinity, request);
    }

    private ServiceId[] FindServices(Affinity affinity, SchedulingRequest request)
    {
        if (affinity is { Key: AffinityKey.Service, LiteralValue: { } name })
        {
            var named = affinity.IncludesSelf ? state.Service(request.Service) : state.ResolveService(name);
            return named is not null && Matches(affinity, named.Id, named.Spec, request) ? [named.Id] : [];
        }
        var candidates = affinity is { Key: AffinityKey.Label or AffinityKey.Stack, LiteralValue: { } value }
            ? ValuesOf(affinity, value, request).SelectMany(item => ServicesByLabel(affinity.Label)[item]).Distinct()
            : state.Services.Values;
        return [.. candidates.Where(item => Matches(affinity, item.Id, item.Spec, request)).Select(item => item.Id)];
    }

    private static IEnumerable<string> ValuesOf(Affinity affinity, string value, SchedulingRequest request) =>
        affinity.IncludesSelf ? [value, .. LabelValuesOf(request.Spec, affinity.Label)] : [value];

    private ILookup<string, Service> ServicesByLabel(string label) => _servicesByLabel.Entry(label) ??=
        state.Services.Values
            .SelectMany(service => LabelValuesOf(service.Spec, label).Select(value => (value, service)))
            .ToLookup(pair => pair.value, pair => pair.service, StringComparer.Ordinal);

    private static bool Matches(Affinity affinity, ServiceId id, ServiceSpec spec, SchedulingRequest request) =>
        affinity.Key switch
        {
            AffinityKey.Service =>
                affinity.MatchesAny([spec.Name, id.Value]) || (affinity.IncludesSelf && id == request.Service),
            AffinityKey.Stack => affinity.MatchesAny(LabelValuesOf(spec, affinity.Label))
                || (affinity.IncludesSelf && LabelValuesOf(spec, affinity.Label) is [var stack, ..]
                    && LabelValuesOf(request.Spec, affinity.Label).Contains(stack)),
            AffinityKey.Label => affinity.MatchesAny(LabelValuesOf(spec, affinity.Label)),
            AffinityKey.Task => affinity.MatchesAny([spec.Name]),
            AffinityKey.Image => false,
        };

    private static string[] LabelValuesOf(ServiceSpec spec, string name) =>
        (spec.Template.Container.Labels.GetValueOrDefault(name), spec.Labels.GetValueOrDefault(name)) switch
        {
            (null, null) => [],
            ({ } container, null) => [container],
            (null, { } service) => [service],
            ({ } container, { } service) => [container, service],
        };

    /// <summary>Scans the stored tasks on the first call. Later calls check only the new placements.</summary>
    private HashSet<int> NodesByTask(Affinity affinity)
    {
        if (!_nodesByTask.TryGetValue(affinity.Text, out var cached))
            cached = (Nodes: [.. NodesOfStoredTasks(affinity)], PlacementsChecked: 0);
        for (var i = cached.PlacementsChecked; i < placed.Count; i++)
            if (state.SpecOf(placed[i].Task).Namespace == state.Scope && MatchesTask(affinity, placed[i].Task))
                cached.Nodes.Add(placed[i].Node);
        _nodesByTask[affinity.Text] = (cached.Nodes, placed.Count);
        return cached.Nodes;
    }

    private IEnumerable<int> NodesOfStoredTasks(Affinity affinity) => state.Tasks.Values
        .Where(task => task.NodeId is not null && task.Status.State.HoldsResources() && MatchesTask(affinity, task))
        .Select(task => table.Find(task.NodeId)?.Index).OfType<int>();

    private bool MatchesTask(Affinity affinity, ServiceTask task)
    {
        var slot = state.NameOf(task);
        var container = task.Status.Container?.ContainerId ?? task.Id.Value;
        // A classic Swarm container corresponds to a service, so the service name matches all of its tasks.
        return affinity.MatchesAny(
            [state.SpecOf(task).Name, slot, $"{slot}.{task.Id.Value}", task.Id.Value, container]);
    }
}
