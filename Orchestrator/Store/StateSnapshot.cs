using Orchestrator.Model;
using Orchestrator.Primitives;
using Orchestrator.Primitives.Collections;
using TaskMap = Orchestrator.Primitives.Collections.SortedMap<Orchestrator.Model.ServiceTask>;

namespace Orchestrator.Store;

/// <summary>
/// The whole state at one log index. Immutable: read it from any thread, without locks, for as long as you like.
/// </summary>
public sealed class StateSnapshot
{
    private static readonly ImmutableArray<object> EmptyTables =
        [.. StoredKinds.ByTable.Select(kind => kind.EmptyTable)];

    public static StateSnapshot Empty { get; } = new();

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

    public SortedMap<Service> Services => (SortedMap<Service>)Tables[(int)Table.Services];

    /// <summary>By <see cref="ServiceRevision.KeyOf"/>.</summary>
    public SortedMap<ServiceRevision> Revisions => (SortedMap<ServiceRevision>)Tables[(int)Table.Revisions];

    public TaskMap Tasks => (TaskMap)Tables[(int)Table.Tasks];

    public SortedMap<SwarmNetwork> Networks => (SortedMap<SwarmNetwork>)Tables[(int)Table.Networks];

    public SortedMap<AttachedContainer> Containers => (SortedMap<AttachedContainer>)Tables[(int)Table.Containers];

    public SortedMap<Secret> Secrets => (SortedMap<Secret>)Tables[(int)Table.Secrets];

    public SortedMap<Config> Configs => (SortedMap<Config>)Tables[(int)Table.Configs];

    public SortedMap<PageToken> PageTokens => (SortedMap<PageToken>)Tables[(int)Table.PageTokens];

    /// <summary>Addresses outside that are told of events.</summary>
    public SortedMap<Hook> Hooks => (SortedMap<Hook>)Tables[(int)Table.Hooks];

    public SortedMap<ServiceHook> ServiceHooks => (SortedMap<ServiceHook>)Tables[(int)Table.ServiceHooks];

    /// <summary>By <see cref="Volume.Key"/>: the copies of one name are adjacent.</summary>
    public SortedMap<Volume> Volumes => (SortedMap<Volume>)Tables[(int)Table.Volumes];

    /// <summary>By service name.</summary>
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

    /// <summary>The cluster row; null before <c>init</c>.</summary>
    public Cluster? Cluster => Clusters.IsEmpty ? null : Clusters.First().Value;

    /// <summary>Null until remote access or an image policy is first set up.</summary>
    public AccessSettings? Access => All(StoredKinds.Access).GetValueOrDefault(AccessSettings.OnlyKey);

    public SilenceLimits SilenceLimits => SilenceLimits.Of(Cluster?.Spec, Nodes.Count);

    public Node? Node(NodeId id) => Nodes.GetValueOrDefault(id.Value);

    public Service? Service(ServiceId id) => Services.GetValueOrDefault(id.Value);

    public ServiceTask? Task(TaskId id) => Tasks.GetValueOrDefault(id.Value);

    /// <summary>The service of this exact name, ignoring case.</summary>
    public Service? ServiceNamed(string name) => Named(StoredKinds.Services, name);

    /// <summary>The service that another one's spec means: by its name, or else by its whole id.</summary>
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
    /// are published on every node. None for tasks that share the network of others.
    /// </summary>
    public ImmutableArray<SwarmNetwork> NetworksOf(ServiceSpec spec)
    {
        var named = spec.Template.Networks;
        var publishes = spec.Endpoint is { Ports.IsEmpty: false } endpoint
            && endpoint.Ports.Any(static port => port.Mode == PublishMode.Ingress);
        if ((named.IsEmpty && !publishes) || Networks.IsEmpty
            || Dependencies.Of(spec).Any(static dependency => dependency.Network))
            return [];
        ImmutableArray<SwarmNetwork> overlays =
        [
            .. named.Select(attachment => Network(new NetworkId(attachment.Network)))
                .OfType<SwarmNetwork>().Where(static network => network.Subnet.Length > 0),
        ];
        return overlays.IsEmpty && publishes && IngressNetwork is { } ingress ? [ingress] : overlays;
    }

    public ServiceRevision? Revision(ServiceId service, ulong number) =>
        ContentOf(service).Revisions.Find(number);

    /// <summary>The service's stored revisions, oldest first.</summary>
    public IEnumerable<ServiceRevision> RevisionsOf(ServiceId service) => ContentOf(service).Revisions.All;

    /// <summary>Ids of services that have revisions, gone ones included: revisions go last.</summary>
    public IEnumerable<string> ServicesWithHistory => ByService.Keys;

    /// <summary>The spec a task was made from. It is there as long as the task is.</summary>
    public ServiceSpec SpecOf(ServiceTask task)
    {
        var revision = Revision(task.ServiceId, task.Revision);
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
        ByNode.GetValueOrDefault(node.Value, TaskMap.Empty);

    public IEnumerable<Volume> VolumesOn(NodeId node) => VolumesByNode.GetValueOrDefault(node.Value)?.Values ?? [];

    /// <summary>The tasks that hold resources, and share network or volumes of that one.</summary>
    public TaskMap SharersOf(TaskId task) => Sharers.GetValueOrDefault(task.Value, TaskMap.Empty);

    /// <summary>
    /// Tasks that wait for a node: without one, wanted, and not ended. Those of a service come together.
    /// </summary>
    public IEnumerable<ServiceTask> UnplacedTasks => Unplaced.Values;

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
        (SortedMap<T>)Tables[(int)kind.Table];

    /// <summary>The object with this <see cref="IStoreObject.UniqueName"/>, ignoring case.</summary>
    internal T? Named<T>(StoredKind<T> kind, string name) where T : class, IStoreObject =>
        Names.TryGetValue(NameKey(kind.Table, name), out var key) ? All(kind)[key] : null;

    internal static string NameKey(Table table, string name) => $"{(int)table}/{name.ToLowerInvariant()}";

    internal static string UnplacedKey(ServiceTask task) => $"{task.ServiceId.Value}/{task.Key}";

    private ServiceContent ContentOf(ServiceId service) =>
        ByService.GetValueOrDefault(service.Value, ServiceContent.None);
}
