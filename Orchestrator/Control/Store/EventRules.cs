using System.Globalization;
using Attributes = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace Orchestrator.Control.Store;

/// <summary>Defines which events the changes to one kind of stored object produce.</summary>
/// <param name="Emit">called for each put and delete</param>
internal sealed record EventRule(ImmutableArray<string> Actions, Action<EventBatch, Change> Emit);

/// <summary>Derives cluster events from Raft log entries. Events are replicated state, so every swarmnet version must
/// derive the same events from an entry.</summary>
internal static class EventRules
{
    private const int MaxErrorLength = 300;

    /// <summary>The managers have given up a task whose node cannot report its state.</summary>
    private const string Lost = "lost";

    private static readonly ImmutableArray<string> LifecycleActions = ["create", "update", "remove"];

    public static EventRule Services { get; } = Lifecycle<Service>(service => service.Spec.Name, ServiceAttributes) with
    {
        Actions = [.. LifecycleActions, .. AutoscaleEvents.Actions],
    };

    public static EventRule Clusters { get; } = new(["update"], EmitCluster);

    public static EventRule Nodes { get; } = Lifecycle<Node>(node => node.Description.Hostname, NodeAttributes);

    public static EventRule Volumes { get; } = new([.. LifecycleActions, "warning"], EmitVolume);

    public static EventRule Tasks { get; } = new(
        [
            .. Enum.GetValues<TaskState>().Where(state => state is >= TaskState.Running and not TaskState.Remove)
                .Select(state => state.Name()),
            QueueEvents.Preempt, QueueEvents.Hold, Lost,
        ],
        EmitTask);

    /// <param name="describeUpdate">further attributes of an update, given the old and the new object</param>
    public static EventRule Lifecycle<T>(Func<T, string> name, Func<T, T, Attributes>? describeUpdate = null)
        where T : class, IStoreObject => new(LifecycleActions, (batch, change) =>
    {
        var kind = StoredKinds.Of(change.Table);
        var (old, next) = ((T?)kind.Find(batch.Before, change.Key), (T?)kind.Find(batch.After, change.Key));
        var action = (old, next) switch { (null, _) => "create", (_, null) => "remove", _ => "update" };
        var details = old is null || next is null || describeUpdate is null
            ? StringMap.Empty
            : describeUpdate(old, next);
        if (old is not null && next is not null && batch.HasDetails)
        {
            details = UpdateDetails.Of(old, next).SetItems(details);
            if (details.IsEmpty)
                return;
        }
        var subject = next ?? old;
        var attributes = details.Add("name", subject is null ? "" : name(subject));
        var ns = (subject as INamespaced)?.Namespace ?? "";
        batch.Add(change.Table, action, change.Key, attributes.WithNamespace(ns));
    });

    public static void EmitNewLeader(EventBatch batch, Node leader) => batch.Add(Table.Nodes, "update", leader.Key,
        StringMap.Empty.Add("name", leader.Description.Hostname).AddChange("leader", "false", "true"));

    /// <summary>Only volume failover has an event, because an upgrade may turn it off.</summary>
    private static void EmitCluster(EventBatch batch, Change change)
    {
        var (old, next) = (FailoverIn(batch.Before), FailoverIn(batch.After));
        var attributes = StringMap.Empty.AddChange("volume-failover", old, next);
        if (!attributes.IsEmpty)
            batch.Add(Table.Clusters, "update", change.Key, attributes.Add("name", Cluster.DefaultName));

        static string FailoverIn(StateSnapshot state) =>
            ServiceOptions.VolumeFailover.Read(state.Cluster?.Spec.Labels) ? "true" : "false";
    }

    /// <summary>The transient states before Running have no events. A restart in place counts as a failure.</summary>
    private static void EmitTask(EventBatch batch, Change change)
    {
        if (change.Value is not ServiceTask task)
            return;
        if (task.Status.Restarts > 0 && task.Status.Restarts > batch.Before.Task(task.Id)?.Status.Restarts)
            batch.Add(Table.Tasks, TaskState.Failed.Name(), task.Key, TaskAttributes(task, batch.After));
        var state = task.Status.CurrentState;
        if (state >= TaskState.Running && state != batch.Before.Task(task.Id)?.Status.CurrentState)
        {
            var attributes = TaskAttributes(task, batch.After);
            if (batch.HasDetails && state.IsTerminal() && StopReasons.Of(task, batch.After) is { } reason)
                attributes = attributes.SetItem("reason", Truncate(reason));
            batch.Add(Table.Tasks, state.Name(), task.Key, attributes);
        }
        if (task.StopCause == StopCause.NodeLost && !state.IsTerminal()
            && batch.Before.Task(task.Id)?.StopCause != StopCause.NodeLost)
            batch.Add(Table.Tasks, Lost, task.Key,
                IdentityOf(task, batch.After, task.NodeId).Add("reason", Truncate(StopReasons.Of(task, batch.After)!)));
        QueueEvents.EmitTask(batch, task);
    }

    private static void EmitVolume(EventBatch batch, Change change)
    {
        var (old, next) = (batch.Before.Volumes.GetValueOrDefault(change.Key), (Volume?)change.Value);
        var volume = (next ?? old)!;
        if (volume.IsFolder)
            return;
        var name = volume.DisplayName;
        var attributes = Named(name, volume.Namespace).Add("node", volume.Hostname);
        if (old is null || next is null)
            batch.Add(Table.Volumes, old is null ? "create" : "remove", name, attributes);
        else if (old.IsStale != next.IsStale)
            batch.Add(Table.Volumes, "update", name, attributes.Add("stale", next.IsStale ? "true" : "false"));
        if (next is { Warning.Length: > 0 } && next.Warning != old?.Warning)
            batch.Add(Table.Volumes, "warning", name, attributes.Add("message", next.Warning));
    }

    public static Attributes IdentityOf(ServiceTask task, StateSnapshot state, NodeId? node)
    {
        var spec = state.SpecOf(task);
        var attributes = Named(state.NameOf(task), spec.Namespace).Add("service", spec.Name);
        return node is { } id ? attributes.Add("node", state.Node(id)?.Description.Hostname ?? id.Value) : attributes;
    }

    public static Attributes Named(string name, string ns) => StringMap.Empty.Add("name", name).WithNamespace(ns);

    private static Attributes TaskAttributes(ServiceTask task, StateSnapshot state)
    {
        var attributes = IdentityOf(task, state, task.NodeId);
        if (MemoryPressure.HasEvicted(task))
            attributes = attributes.Add("reason", task.Eviction!.Reason);
        if (task.Status.Container?.ExitCode is { } code)
            attributes = attributes.Add("exitcode", code.ToString(CultureInfo.InvariantCulture));
        return task.Status.Error is { Length: > 0 } error ? attributes.Add("error", Truncate(error)) : attributes;
    }

    private static Attributes ServiceAttributes(Service old, Service next) => StringMap.Empty
        .AddChange("image", old.Spec.Template.Container.Image, next.Spec.Template.Container.Image)
        .AddChange("replicas", Text(old.Spec.Mode.Replicas), Text(next.Spec.Mode.Replicas))
        .AddChange("updatestate", old.UpdateStatus?.State.Name() ?? "", next.UpdateStatus?.State.Name() ?? "")
        .AddRange(CanaryMessage(old, next));

    /// <summary>Only for services with canary analysis, so that a stored log yields the same events.</summary>
    private static Attributes CanaryMessage(Service old, Service next) =>
        next.UpdateStatus?.Message is { Length: > 0 } message && message != old.UpdateStatus?.Message
        && CanaryOptions.HasAnalysis(next.Spec)
            ? StringMap.Empty.Add("message", message)
            : StringMap.Empty;

    private static Attributes NodeAttributes(Node old, Node next) => StringMap.Empty
        .AddChange("availability", old.Spec.Availability.Name(), next.Spec.Availability.Name())
        .AddChange("role", old.Spec.Role.Name(), next.Spec.Role.Name())
        .AddChange("state", old.Status.State.Name(), next.Status.State.Name())
        .AddChange("memorypressure", HasPressure(old), HasPressure(next));

    private static string HasPressure(Node node) => MemoryPressure.Of(node) is null ? "false" : "true";

    public static Attributes AddChange(this Attributes attributes, string name, string old, string next)
    {
        if (old == next)
            return attributes;
        if (old.Length > 0)
            attributes = attributes.Add(RecentStrings.Share($"{name}.old"), old);
        return next.Length > 0 ? attributes.Add(RecentStrings.Share($"{name}.new"), next) : attributes;
    }

    public static Attributes WithNamespace(this Attributes attributes, string ns) =>
        ns.Length == 0 ? attributes : attributes.Add(ClusterEvent.NamespaceAttribute, ns);

    public static string Truncate(string text) =>
        RecentStrings.Share(text.Length > MaxErrorLength ? text[..MaxErrorLength] + "…" : text);

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
