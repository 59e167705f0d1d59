using Orchestrator.Core.Primitives.Collections;
using Orchestrator.Core.StoredData;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Control.Store;

/// <summary>The whole state at one log index. Immutable, and safe to read from any thread without locks.</summary>
/// <remarks><see cref="In"/> gives the view of one namespace, whose tables, lookups and task lists omit all other
/// namespaces. Node allocations, events and <see cref="IndexEntries"/> are the same in every view.</remarks>
public sealed class StateSnapshot
{
    private static readonly ImmutableArray<object> EmptyTables =
        [.. StoredKinds.ByTable.Select(kind => kind.EmptyTable)];

    private StateSnapshot? _allNamespaces;
    private Func<IStoreObject, bool>? _isVisible;

    public static StateSnapshot Empty { get; } = new();

    /// <summary>This view's namespace in its stored form, which is empty for the default one; null for all.</summary>
    public string? Scope { get; private set; }

    /// <summary>The whole state, for decisions on resources that namespaces share: nodes, subnets and ports.</summary>
    public StateSnapshot AllNamespaces => _allNamespaces ?? this;

    public ulong Index { get; internal init; }

    /// <summary>The state's schema version: the highest of any applied log entry. Managers must support it to run.
    /// Changes that need a higher version are proposed only after it has risen; see <see cref="Formats"/>.</summary>
    public int Format { get; internal init; } = Formats.Lowest;

    internal ImmutableArray<object> Tables { get; init; } = EmptyTables;

    public SortedMap<Cluster> Clusters => (SortedMap<Cluster>)Tables[(int)Table.Clusters];

    /// <summary>By ID in ordinal order, like the other tables.</summary>
    public SortedMap<Node> Nodes => (SortedMap<Node>)Tables[(int)Table.Nodes];

    public SortedMap<Service> Services => Visible((SortedMap<Service>)Tables[(int)Table.Services]);

    public SortedMap<ServiceRevision> Revisions => Visible((SortedMap<ServiceRevision>)Tables[(int)Table.Revisions]);

    public TaskMap Tasks => Visible((TaskMap)Tables[(int)Table.Tasks]);

    public SortedMap<SwarmNetwork> Networks => Visible((SortedMap<SwarmNetwork>)Tables[(int)Table.Networks]);

    public SortedMap<AttachedContainer> Containers =>
        Visible((SortedMap<AttachedContainer>)Tables[(int)Table.Containers]);

    public SortedMap<Secret> Secrets => Visible((SortedMap<Secret>)Tables[(int)Table.Secrets]);

    public SortedMap<Config> Configs => Visible((SortedMap<Config>)Tables[(int)Table.Configs]);

    public SortedMap<WebUiToken> WebUiTokens => (SortedMap<WebUiToken>)Tables[(int)Table.PageTokens];

    public SortedMap<EventWebhook> EventWebhooks => (SortedMap<EventWebhook>)Tables[(int)Table.Hooks];

    public SortedMap<DeployWebhook> DeployWebhooks =>
        Visible((SortedMap<DeployWebhook>)Tables[(int)Table.ServiceHooks]);

    /// <summary>One row for each node-local copy, by <see cref="Volume.Key"/>, which starts with the name.</summary>
    public SortedMap<Volume> Volumes => Visible((SortedMap<Volume>)Tables[(int)Table.Volumes]);

    /// <summary>The nodes on which each service's tasks ran last, by qualified service name.</summary>
    public SortedMap<PlacementRecord> Placements => (SortedMap<PlacementRecord>)Tables[(int)Table.Placements];

    /// <summary>Containers that <c>docker run</c> placed through a manager.</summary>
    public SortedMap<StandaloneContainer> Standalones =>
        (SortedMap<StandaloneContainer>)Tables[(int)Table.Standalones];

    /// <summary>Volumes that were created without a node and are not mounted yet, by name.</summary>
    public SortedMap<UnplacedVolume> UnplacedVolumes => (SortedMap<UnplacedVolume>)Tables[(int)Table.UnplacedVolumes];

    /// <summary>A secondary index from each <see cref="IndexKey"/>, such as a port, to its owner's key.</summary>
    public SortedMap<string> IndexEntries { get; internal init; } = SortedMap<string>.Empty;

    public EventLog Events { get; internal set; } = EventLog.Empty;

    /// <summary><c>table/lower-case name</c> → key.</summary>
    internal SortedMap<string> Names { get; init; } = SortedMap<string>.Empty;

    internal SortedMap<ServiceObjects> ByService { get; init; } = SortedMap<ServiceObjects>.Empty;

    internal SortedMap<TaskMap> ByNode { get; init; } = SortedMap<TaskMap>.Empty;

    public SortedMap<SortedMap<Volume>> VolumesByNode { get; init; } = SortedMap<SortedMap<Volume>>.Empty;

    internal TaskMap Unscheduled { get; init; } = TaskMap.Empty;

    /// <summary>The tasks, in all namespaces, whose node has reported a single-writer claim.</summary>
    public TaskMap TasksWithClaim { get; init; } = TaskMap.Empty;

    public SortedMap<TaskMap> DependentTasks { get; internal init; } = SortedMap<TaskMap>.Empty;

    /// <summary>The total reservations by node ID. Nodes without any are omitted.</summary>
    public SortedMap<NodeAllocation> AllocatedByNode { get; internal init; } = SortedMap<NodeAllocation>.Empty;

    /// <summary>By <c>NAMESPACE/RESOURCE</c>, with the namespace in its stored form. It has no zero amounts.</summary>
    internal SortedMap<ReservedAmount> Reservations { get; init; } = SortedMap<ReservedAmount>.Empty;

    /// <summary>The cluster row; null before <c>init</c>.</summary>
    public Cluster? Cluster => Clusters.IsEmpty ? null : Clusters.First().Value;

    /// <summary>Null until remote access or an image policy is first set up.</summary>
    public AccessSettings? Access => All(StoredKinds.Access).GetValueOrDefault(AccessSettings.OnlyKey);

    /// <summary>The fraction by which a node's CPU and memory may be overcommitted.</summary>
    public double Overcommit => Cluster?.Spec.Overcommit ?? 0;

    public HeartbeatTimeouts HeartbeatTimeouts => HeartbeatTimeouts.Of(Cluster?.Spec, Nodes.Count);

    /// <summary>If false, the default view needs no filter, because no object can outlive its namespace.</summary>
    private bool HasOtherNamespaces()
    {
        var rows = All(StoredKinds.Namespaces);
        return rows.Count > (rows.ContainsKey(Namespaces.Default) ? 1 : 0);
    }

    /// <summary>The view of one namespace. It takes constant time.</summary>
    /// <param name="ns">the namespace in its stored form: empty for the default one</param>
    public StateSnapshot In(string ns)
    {
        if (ns == Scope)
            return this;
        var view = (StateSnapshot)MemberwiseClone();
        (view._allNamespaces, view.Scope) = (AllNamespaces, ns);
        view._isVisible = ns.Length == 0 && !AllNamespaces.HasOtherNamespaces() ? null : view.IsVisible;
        return view;
    }

    public Node? Node(NodeId id) => Nodes.GetValueOrDefault(id.Value);

    public Node? Node(NodeId? id) => id is { } known ? Node(known) : null;

    public Service? Service(ServiceId id) => Services.GetValueOrDefault(id.Value);

    public ServiceTask? Task(TaskId id) => Tasks.GetValueOrDefault(id.Value);

    public Service? ServiceNamed(string name) => Named(StoredKinds.Services, name);

    /// <summary>Resolves a spec's reference by name or full ID. Call it on the view of the spec's namespace.</summary>
    public Service? ResolveService(string nameOrId) => ServiceNamed(nameOrId) ?? Service(new ServiceId(nameOrId));

    public SwarmNetwork? Network(NetworkId id) => Networks.GetValueOrDefault(id.Value);

    public SwarmNetwork? NetworkNamed(string name) => Named(StoredKinds.Networks, name);

    public Secret? SecretNamed(string name) => Named(StoredKinds.Secrets, name);

    public Config? ConfigNamed(string name) => Named(StoredKinds.Configs, name);

    /// <summary>The policy of exactly this name, as opposed to that of a template that covers it.</summary>
    public BackupPolicy? BackupPolicyNamed(string ns, string volume) =>
        All(StoredKinds.BackupPolicies).GetValueOrDefault(BackupPolicy.KeyOf(ns, volume));

    /// <summary>The routing mesh's network; null if it was removed or never created.</summary>
    public SwarmNetwork? IngressNetwork => Networks.Values.FirstOrDefault(static network => network.Spec.Ingress);

    /// <summary>The overlay networks on which the service and its tasks get addresses. Without any in the spec, it is
    /// <c>ingress</c> if the service has ingress ports or a domain, or if the engine's default bridge would connect the
    /// tasks to another namespace. Empty for tasks that share another task's network.</summary>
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

    public ServiceRevision? Revision(ServiceId service, ulong number) => ObjectsOf(service).Revisions.Find(number);

    /// <summary>The service's stored revisions, oldest first.</summary>
    public IEnumerable<ServiceRevision> RevisionsOf(ServiceId service) => ObjectsOf(service).Revisions.All;

    /// <summary>The IDs of services that have revisions, including removed ones: revisions are deleted last.</summary>
    public IEnumerable<string> ServicesWithHistory =>
        _isVisible is null ? ByService.Keys : ByService.Keys.Where(id => IsInScope(new ServiceId(id)));

    /// <summary>The spec that the task was created from. It is stored as long as the task is.</summary>
    public ServiceSpec SpecOf(ServiceTask task)
    {
        var revision = AllNamespaces.Revision(task.ServiceId, task.Revision);
        Invariant.Require(revision is not null, "a task's revision is kept as long as the task");
        return revision.Spec;
    }

    /// <summary>The stop grace period of the service's tasks; null = <see cref="Defaults.StopGracePeriod"/>. The newest
    /// revision applies to all tasks, so a longer period also covers the tasks that its own update stops.</summary>
    public TimeSpan? StopGraceOf(ServiceId service) =>
        RevisionsOf(service).LastOrDefault() is { } newest
            ? newest.Spec.Template.Container.StopGracePeriod ?? RevisionDefaults.Of(newest).StopGrace
            : null;

    /// <summary><c>web.1</c>, or <c>web.NODEID</c> for a task of a global service or job.</summary>
    public string NameOf(ServiceTask task) => $"{SpecOf(task).Name}.{task.PinnedNode?.Value ?? $"{task.Slot}"}";

    public TaskMap TasksOf(ServiceId service) => ObjectsOf(service).Tasks;

    public TaskMap TasksOn(NodeId node) => Visible(ByNode.GetValueOrDefault(node.Value, TaskMap.Empty));

    public IEnumerable<Volume> VolumesOn(NodeId node) =>
        Visible(VolumesByNode.GetValueOrDefault(node.Value, SortedMap<Volume>.Empty)).Values;

    /// <summary>Without the copies of host paths.</summary>
    public IEnumerable<Volume> ManagedVolumes => Volumes.Values.Where(copy => copy.HostPath is null);

    /// <summary>The tasks that share this task's network or volumes, and still hold resources on their node.</summary>
    public TaskMap DependentTasksOf(TaskId task) => DependentTasks.GetValueOrDefault(task.Value, TaskMap.Empty);

    /// <summary>Unassigned, unfinished tasks that are desired to run. A service's tasks are adjacent.</summary>
    public IEnumerable<ServiceTask> UnscheduledTasks => Visible(Unscheduled).Values;

    public bool HasUnscheduledTasks => !Unscheduled.IsEmpty;

    /// <summary>Counts of the service's resource-holding tasks by node ID. A node may appear more than once.</summary>
    public IEnumerable<KeyValuePair<string, int>> TaskCountsByNode(ServiceId service) =>
        ObjectsOf(service).PlacedTasks();

    /// <summary>Tasks of the service that failed on a node or were rejected there, as long as they are kept.</summary>
    public TaskMap FailuresOf(ServiceId service) => ObjectsOf(service).Failed;

    public NodeAllocation AllocatedOn(NodeId node) =>
        AllocatedByNode.GetValueOrDefault(node.Value, NodeAllocation.None);

    public bool IsUnscheduled(ServiceTask task) => Unscheduled.ContainsKey(UnscheduledKey(task));

    public SortedMap<T> All<T>(StoredKind<T> kind) where T : class, IStoreObject =>
        Visible((SortedMap<T>)Tables[(int)kind.Table]);

    /// <summary>Finds an object in the view by its exact current unique name, ignoring case.</summary>
    public T? Named<T>(StoredKind<T> kind, string name) where T : class, IStoreObject
    {
        var unique = Scope is not null && typeof(T).IsAssignableTo(typeof(INamespaced))
            ? Namespaces.Qualify(Scope, name)
            : name;
        if (Names.TryGetValue(NameKey(kind.Table, unique), out var key))
            return All(kind).GetValueOrDefault(key);
        // Shared networks are indexed under their owner's namespace.
        return Scope is not null && kind.Table == Table.Networks
            ? Networks.Values.FirstOrDefault(net => net.Spec.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) as T
            : null;
    }

    /// <summary>The services in the view whose names start with the prefix, ignoring case.</summary>
    public IEnumerable<Service> ServicesWithNamePrefix(string prefix)
    {
        if (Scope is null) // the index is ordered by namespace first
            return Services.Values.Where(one => one.Spec.Name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
        return Names.StartingWith(NameKey(Table.Services, Namespaces.Qualify(Scope, prefix)))
            .Select(entry => Service(new ServiceId(entry.Value))).OfType<Service>();
    }

    internal static string NameKey(Table table, string name) => $"{(int)table}/{name.ToLowerInvariant()}";

    internal static string UnscheduledKey(ServiceTask task) => $"{task.ServiceId.Value}/{task.Key}";

    private ServiceObjects ObjectsOf(ServiceId service) => _isVisible is null || IsInScope(service)
        ? ByService.GetValueOrDefault(service.Value, ServiceObjects.None)
        : ServiceObjects.None;

    private SortedMap<T> Visible<T>(SortedMap<T> rows) where T : class, IStoreObject =>
        _isVisible is null ? rows : rows.Filtered(_isVisible);

    private bool IsVisible(IStoreObject value) => value switch
    {
        ServiceTask task => IsInScope(task.ServiceId),
        ServiceRevision revision => revision.Spec.Namespace == Scope,
        DeployWebhook webhook => IsInScope(webhook.ServiceId),
        SwarmNetwork network => network.IsVisibleIn(Scope!),
        AttachedContainer container => (AllNamespaces.Network(container.Address.Network)?.Namespace ?? "") == Scope,
        INamespaced owned => owned.Namespace == Scope,
        _ => true,
    };

    /// <summary>Uses the revisions, because tasks and webhooks can outlive their service, as revisions do.</summary>
    private bool IsInScope(ServiceId service) =>
        ByService.GetValueOrDefault(service.Value)?.Revisions.All is [var first, ..] && first.Spec.Namespace == Scope;
}
