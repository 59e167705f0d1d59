using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Collections;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Control.Store;

/// <summary>
/// The whole state at one log index. Immutable: read it from any thread, without locks, for as long as you like.
/// </summary>
/// <remarks>
/// <see cref="In"/> gives the view of one namespace, whose tables, lookups and task lists omit all other namespaces.
/// Claims, node usage and events are the same in every view.
/// </remarks>
public sealed class StateSnapshot
{
    private static readonly ImmutableArray<object> EmptyTables =
        [.. StoredKinds.ByTable.Select(kind => kind.EmptyTable)];

    private StateSnapshot? _unscoped;
    private Func<IStoreObject, bool>? _isVisible;

    public static StateSnapshot Empty { get; } = new();

    /// <summary>The stored name of this view's namespace; null for the whole state.</summary>
    public string? Scope { get; private set; }

    /// <summary>The whole state, for decisions about what namespaces compete for: nodes, subnets and ports.</summary>
    public StateSnapshot Unscoped => _unscoped ?? this;

    /// <summary>The log index this state stands for.</summary>
    public ulong Index { get; internal init; }

    /// <summary>
    /// The highest format that an entry of the log had: managers that know only lower ones cannot go on from here. What
    /// needs more is proposed when this has risen, see <see cref="Formats"/>.
    /// </summary>
    public int Level { get; internal init; } = Formats.Lowest;

    /// <summary>The <see cref="SortedMap{T}"/> of each kind, indexed by table number.</summary>
    internal ImmutableArray<object> Tables { get; init; } = EmptyTables;

    public SortedMap<Cluster> Clusters => (SortedMap<Cluster>)Tables[(int)Table.Clusters];

    /// <summary>By id, as the other tables; in ordinal order.</summary>
    public SortedMap<Node> Nodes => (SortedMap<Node>)Tables[(int)Table.Nodes];

    public SortedMap<Service> Services => Visible((SortedMap<Service>)Tables[(int)Table.Services]);

    /// <summary>By <see cref="ServiceRevision.KeyOf"/>.</summary>
    public SortedMap<ServiceRevision> Revisions => Visible((SortedMap<ServiceRevision>)Tables[(int)Table.Revisions]);

    public TaskMap Tasks => Visible((TaskMap)Tables[(int)Table.Tasks]);

    public SortedMap<SwarmNetwork> Networks => Visible((SortedMap<SwarmNetwork>)Tables[(int)Table.Networks]);

    public SortedMap<AttachedContainer> Containers =>
        Visible((SortedMap<AttachedContainer>)Tables[(int)Table.Containers]);

    public SortedMap<Secret> Secrets => Visible((SortedMap<Secret>)Tables[(int)Table.Secrets]);

    public SortedMap<Config> Configs => Visible((SortedMap<Config>)Tables[(int)Table.Configs]);

    public SortedMap<PageToken> PageTokens => (SortedMap<PageToken>)Tables[(int)Table.PageTokens];

    /// <summary>Addresses outside that are told of events.</summary>
    public SortedMap<Hook> Hooks => (SortedMap<Hook>)Tables[(int)Table.Hooks];

    public SortedMap<ServiceHook> ServiceHooks =>
        Visible((SortedMap<ServiceHook>)Tables[(int)Table.ServiceHooks]);

    /// <summary>By <see cref="Volume.Key"/>: the copies of one name are adjacent.</summary>
    public SortedMap<Volume> Volumes => Visible((SortedMap<Volume>)Tables[(int)Table.Volumes]);

    /// <summary>By qualified service name.</summary>
    public SortedMap<PlacementRecord> Placements => (SortedMap<PlacementRecord>)Tables[(int)Table.Placements];

    public SortedMap<StandaloneContainer> Standalones =>
        (SortedMap<StandaloneContainer>)Tables[(int)Table.Standalones];

    /// <summary>By name.</summary>
    public SortedMap<UnplacedVolume> UnplacedVolumes => (SortedMap<UnplacedVolume>)Tables[(int)Table.UnplacedVolumes];

    /// <summary>What only one object can have, and the key of the one that has it: see <see cref="Claim"/>.</summary>
    public SortedMap<string> Claims { get; internal init; } = SortedMap<string>.Empty;

    public EventLog Events { get; internal set; } = EventLog.Empty;

    /// <summary><c>table/lower-case name</c> → key.</summary>
    internal SortedMap<string> Names { get; init; } = SortedMap<string>.Empty;

    internal SortedMap<ServiceContent> ByService { get; init; } = SortedMap<ServiceContent>.Empty;

    internal SortedMap<TaskMap> ByNode { get; init; } = SortedMap<TaskMap>.Empty;

    internal SortedMap<SortedMap<Volume>> VolumesByNode { get; init; } = SortedMap<SortedMap<Volume>>.Empty;

    /// <summary>By <see cref="UnplacedKey"/>.</summary>
    internal TaskMap Unplaced { get; init; } = TaskMap.Empty;

    /// <summary>By the task that is shared: tasks that hold resources, and share its network or volumes.</summary>
    public SortedMap<TaskMap> Sharers { get; internal init; } = SortedMap<TaskMap>.Empty;

    internal SortedMap<NodeUsage> Usage { get; init; } = SortedMap<NodeUsage>.Empty;

    /// <summary>By <c>NAMESPACE/RESOURCE</c>, with the stored name of the namespace. It has no zero amounts.</summary>
    internal SortedMap<ReservedAmount> Reservations { get; init; } = SortedMap<ReservedAmount>.Empty;

    /// <summary>The cluster row; null before <c>init</c>.</summary>
    public Cluster? Cluster => Clusters.IsEmpty ? null : Clusters.First().Value;

    /// <summary>Null until remote access or an image policy is first set up.</summary>
    public AccessSettings? Access => All(StoredKinds.Access).GetValueOrDefault(AccessSettings.OnlyKey);

    public SilenceLimits SilenceLimits => SilenceLimits.Of(Cluster?.Spec, Nodes.Count);

    /// <summary>A namespace's row outlives all its objects, so without one the default view needs no filter.</summary>
    private bool HasOtherNamespaces => All(StoredKinds.Namespaces) is var rows
        && rows.Count > (rows.ContainsKey(Namespaces.Default) ? 1 : 0);

    /// <summary>The view of one namespace. It takes constant time.</summary>
    /// <param name="space">as stored</param>
    public StateSnapshot In(string space)
    {
        if (space == Scope)
            return this;
        var view = (StateSnapshot)MemberwiseClone();
        (view._unscoped, view.Scope) = (Unscoped, space);
        view._isVisible = space.Length == 0 && !Unscoped.HasOtherNamespaces ? null : view.IsVisible;
        return view;
    }

    public Node? Node(NodeId id) => Nodes.GetValueOrDefault(id.Value);

    public Service? Service(ServiceId id) => Services.GetValueOrDefault(id.Value);

    public ServiceTask? Task(TaskId id) => Tasks.GetValueOrDefault(id.Value);

    /// <summary>The service of this exact name, ignoring case.</summary>
    public Service? ServiceNamed(string name) => Named(StoredKinds.Services, name);

    /// <summary>The service that a spec means, by name or whole id. Call it on the view of the spec's namespace.
    /// </summary>
    public Service? ServiceMeant(string nameOrId) => ServiceNamed(nameOrId) ?? Service(new ServiceId(nameOrId));

    public SwarmNetwork? Network(NetworkId id) => Networks.GetValueOrDefault(id.Value);

    /// <summary>The network of this exact name, ignoring case.</summary>
    public SwarmNetwork? NetworkNamed(string name) => Named(StoredKinds.Networks, name);

    /// <summary>The secret that has this exact name now, ignoring case.</summary>
    public Secret? SecretNamed(string name) => Named(StoredKinds.Secrets, name);

    /// <summary>The config that has this exact name now, ignoring case.</summary>
    public Config? ConfigNamed(string name) => Named(StoredKinds.Configs, name);

    /// <summary>Carries the ports that are published on every node; null when it was removed, or never made.</summary>
    public SwarmNetwork? IngressNetwork
    {
        get
        {
            foreach (var network in Networks.Values)
                if (network.Spec.Ingress)
                    return network;
            return null;
        }
    }

    /// <summary>
    /// Those on which the service and its tasks have addresses of ours: what it names, else <c>ingress</c> when ports
    /// are published on every node, when it has a domain, or when the engine's default bridge would connect the tasks
    /// to another namespace. None for tasks that share the network of others.
    /// </summary>
    public ImmutableArray<SwarmNetwork> NetworksOf(ServiceSpec spec)
    {
        var named = spec.Template.Networks;
        var publishes = spec.Endpoint is { Ports.IsEmpty: false } endpoint
            && endpoint.Ports.Any(static port => port.Mode == PublishMode.Ingress);
        var needsIngress = publishes
            || (named.IsEmpty && (spec.Namespace.Length > 0 || GatewayOptions.Domains.IsSet(spec)));
        if ((named.IsEmpty && !needsIngress) || Networks.IsEmpty
            || Dependencies.Of(spec).Any(static dependency => dependency.Network))
            return [];
        ImmutableArray<SwarmNetwork> overlays =
        [
            .. named.Select(attachment => Network(new NetworkId(attachment.Network)))
                .OfType<SwarmNetwork>().Where(static network => network.Subnet.Length > 0),
        ];
        return overlays.IsEmpty && needsIngress && IngressNetwork is { } ingress ? [ingress] : overlays;
    }

    public ServiceRevision? Revision(ServiceId service, ulong number) =>
        ContentOf(service).Revisions.Find(number);

    /// <summary>The service's stored revisions, oldest first.</summary>
    public IEnumerable<ServiceRevision> RevisionsOf(ServiceId service) => ContentOf(service).Revisions.All;

    /// <summary>Ids of services that have revisions, gone ones included: revisions go last.</summary>
    public IEnumerable<string> ServicesWithHistory =>
        _isVisible is null ? ByService.Keys : ByService.Keys.Where(id => IsOwn(new ServiceId(id)));

    /// <summary>The spec a task was made from. It is there as long as the task is.</summary>
    public ServiceSpec SpecOf(ServiceTask task)
    {
        var revision = Unscoped.Revision(task.ServiceId, task.Revision);
        Invariant.Require(revision is not null, "a task's revision is kept as long as the task");
        return revision.Spec;
    }

    /// <summary>
    /// How long the service's tasks may take to stop, null = <see cref="Defaults.StopGracePeriod"/>. The newest word
    /// counts for all of them: who gives them more time wants that of those, too, that this very update stops.
    /// </summary>
    public TimeSpan? StopGraceOf(ServiceId service) =>
        RevisionsOf(service).LastOrDefault()?.Spec.Template.Container.StopGracePeriod;

    /// <summary><c>web.1</c>, or <c>web.NODEID</c> where the node is the slot</summary>
    public string NameOf(ServiceTask task) => $"{SpecOf(task).Name}.{task.OnlyNode?.Value ?? $"{task.Slot}"}";

    /// <summary>The service's tasks by id, whatever their state.</summary>
    public TaskMap TasksOf(ServiceId service) => ContentOf(service).Tasks;

    /// <summary>The tasks placed on the node, whatever their state.</summary>
    public TaskMap TasksOn(NodeId node) =>
        Visible(ByNode.GetValueOrDefault(node.Value, TaskMap.Empty));

    public IEnumerable<Volume> VolumesOn(NodeId node) =>
        Visible(VolumesByNode.GetValueOrDefault(node.Value, SortedMap<Volume>.Empty)).Values;

    /// <summary>The tasks that hold resources, and share network or volumes of that one.</summary>
    public TaskMap SharersOf(TaskId task) => Sharers.GetValueOrDefault(task.Value, TaskMap.Empty);

    /// <summary>
    /// Tasks that wait for a node: without one, wanted, and not ended. Those of a service come together.
    /// </summary>
    public IEnumerable<ServiceTask> UnplacedTasks => Visible(Unplaced).Values;

    public bool HasUnplacedTasks => !Unplaced.IsEmpty;

    /// <summary>
    /// Node ids with how many tasks of the service hold resources there; a node may come more than once.
    /// </summary>
    public IEnumerable<KeyValuePair<string, int>> PlacedOf(ServiceId service) => ContentOf(service).PlacedTasks();

    /// <summary>Tasks of the service that failed on a node or were rejected there, as long as they are kept.</summary>
    public TaskMap FailuresOf(ServiceId service) => ContentOf(service).Failed;

    /// <summary>By node id; nodes that hold nothing are left out.</summary>
    public SortedMap<NodeUsage> UsageByNode => Usage;

    public NodeUsage UsageOf(NodeId node) => Usage.GetValueOrDefault(node.Value, NodeUsage.None);

    public bool IsUnplaced(ServiceTask task) => Unplaced.ContainsKey(UnplacedKey(task));

    /// <summary>The objects of a kind, by key.</summary>
    internal SortedMap<T> All<T>(StoredKind<T> kind) where T : class, IStoreObject =>
        Visible((SortedMap<T>)Tables[(int)kind.Table]);

    /// <summary>The object with this <see cref="IStoreObject.UniqueName"/> or name in the view, ignoring case.
    /// </summary>
    internal T? Named<T>(StoredKind<T> kind, string name) where T : class, IStoreObject
    {
        var unique = Scope is not null && typeof(T).IsAssignableTo(typeof(INamespaced))
            ? Namespaces.Qualify(Scope, name)
            : name;
        if (Names.TryGetValue(NameKey(kind.Table, unique), out var key))
            return All(kind).GetValueOrDefault(key);
        // Shared networks are indexed under their owner's namespace.
        return Scope is not null && kind.Table == Table.Networks
            ? Networks.Values.FirstOrDefault(one => one.Spec.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) as T
            : null;
    }

    internal static string NameKey(Table table, string name) => $"{(int)table}/{name.ToLowerInvariant()}";

    internal static string UnplacedKey(ServiceTask task) => $"{task.ServiceId.Value}/{task.Key}";

    private ServiceContent ContentOf(ServiceId service) => _isVisible is null || IsOwn(service)
        ? ByService.GetValueOrDefault(service.Value, ServiceContent.None)
        : ServiceContent.None;

    private SortedMap<T> Visible<T>(SortedMap<T> rows) where T : class, IStoreObject =>
        _isVisible is null ? rows : rows.Filtered(_isVisible);

    private bool IsVisible(IStoreObject value) => value switch
    {
        ServiceTask task => IsOwn(task.ServiceId),
        ServiceRevision revision => revision.Spec.Namespace == Scope,
        ServiceHook hook => IsOwn(hook.ServiceId),
        SwarmNetwork network => network.IsVisibleIn(Scope!),
        AttachedContainer container => (Unscoped.Network(container.Address.Network)?.Namespace ?? "") == Scope,
        INamespaced owned => owned.Namespace == Scope,
        _ => true,
    };

    /// <summary>By its revisions, which outlive a removed service as long as its tasks and webhooks do.</summary>
    private bool IsOwn(ServiceId service) =>
        ByService.GetValueOrDefault(service.Value)?.Revisions.All is [var first, ..] && first.Spec.Namespace == Scope;
}
