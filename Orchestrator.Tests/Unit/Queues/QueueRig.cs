using Orchestrator.Contracts;
using Orchestrator.Control;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Queues;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Scheduling;

namespace Orchestrator.Tests.Unit.Queues;

/// <summary>
/// A control plane whose scheduler runs only on its events and timers, as on a leader. Whenever it comes to rest, a new
/// scheduler that examines everything must find nothing to do.
/// </summary>
internal sealed class QueueRig
{
    private readonly int _seed;
    private SchedulingController _scheduler = new();
    private StateSnapshot _seen = StateSnapshot.Empty;
    private DateTimeOffset? _wakeAt;
    private DateTimeOffset? _reconcileAt;

    public QueueRig(int seed = 1)
    {
        (_seed, Plane) = (seed, new ControlPlane(seed));
    }

    public ControlPlane Plane { get; }

    public StateSnapshot State => Plane.State;

    /// <summary>Tasks that are told to stop keep running.</summary>
    public bool DelaysStops { get; set; }

    /// <summary>Called with the states before and after each transaction of the scheduler.</summary>
    public Action<StateSnapshot, StateSnapshot> Scheduled { get; set; } = (_, _) => { };

    private ReconcileContext Context => new(State, Plane.Now, Plane.Ids) { Usage = Plane.Usage };

    /// <param name="settings">as in the scheduling stories</param>
    public void SetNode(string name, string settings)
    {
        if (State.Node(new NodeId(name)) is null)
            Plane.AddNode(name, node => node with { Description = node.Description with { Capabilities = (AgentCapabilities)(-1), Networking = new() } });
        Plane.ChangeNode(name, node => Parse(settings).Aggregate(node, StorySettings.Apply));
    }

    /// <param name="settings"><c>weight=2 cpu=4 memory=50% gpu=1 reclaim=guarantee reclaimable=false</c>; memory in MiB</param>
    public void SetQueue(string name, string settings)
    {
        var values = Parse(settings).ToDictionary();
        var request = new QueueSettingsDto
        {
            Weight = values.Remove("weight", out var weight) ? int.Parse(weight) : null,
            Reclaim = values.Remove("reclaim", out var reclaim) ? reclaim : null,
            Reclaimable = values.Remove("reclaimable", out var reclaimable) ? bool.Parse(reclaimable) : null,
            Guarantees = values.ToDictionary(one => one.Key, one => one.Value is [.. var percent, '%']
                ? new GuaranteeDto { Percent = double.Parse(percent) }
                : new GuaranteeDto { Amount = long.Parse(one.Value) * one.Key switch { "cpu" => ControlPlane.Core, "memory" => ControlPlane.MiB, _ => 1 } }),
        };
        var row = State.All(StoredKinds.Namespaces).GetValueOrDefault(name);
        var queue = QueueMapper.Apply(row?.Queue, request);
        Plane.Apply(row is null ? Change.Create(new ClusterNamespace { Name = name, Queue = queue }) : Change.Update(row with { Queue = queue }));
    }

    /// <param name="settings">as in the scheduling stories, and <c>job=TOTAL</c> or <c>global=true</c></param>
    public ServiceId AddService(string queue, string name, int replicas, string settings)
    {
        Plane.Advance(TimeSpan.FromMilliseconds(1));
        return Plane.AddService(name, replicas, spec => Parse($"network=none {settings}").Aggregate(spec with { Namespace = Namespaces.ToStored(queue) }, Apply));
    }

    public void Update(ServiceId id, string settings) => Plane.UpdateService(id, spec => Parse(settings).Aggregate(spec, Apply), template: true);

    public void ChangeLeader() => (_scheduler, _seen, _wakeAt) = (new(), StateSnapshot.Empty, null);

    public void Wait(TimeSpan time)
    {
        var end = Plane.Now + time;
        for (Settle(); Plane.Now < end; Settle())
            Plane.Advance(new[] { _wakeAt, _reconcileAt, end }.Where(moment => moment > Plane.Now).Min()!.Value - Plane.Now);
    }

    public void Settle()
    {
        for (var round = 0; round < 200; round++)
        {
            var before = State.Index;
            Reconcile();
            Schedule();
            RunAgents();
            if (State.Index != before)
                continue;
            Assert.That(
                new SchedulingController().Decide(Context, "").Parts.SelectMany(part => part.Changes).Select(change => change.Value).OfType<ServiceTask>()
                    .Select(task => (Stored: OutcomeOf(State.Task(task.Id)!), Decided: OutcomeOf(task))).Where(task => task.Stored != task.Decided),
                Is.Empty, $"seed {_seed}: an event or a timer was missed");
            return;
        }
        throw new AssertionException($"seed {_seed}: the controllers never come to rest");
    }

    public void Reconcile()
    {
        _reconcileAt = null;
        foreach (var decision in State.ServicesWithHistory.Select(id => ServiceReconciler.Decide(Context, new ServiceId(id))))
        {
            _reconcileAt = new[] { _reconcileAt, decision.RequeueAt }.Min();
            if (!decision.Changes.IsEmpty)
                Plane.Apply([.. decision.Changes]);
        }
        foreach (var part in State.Nodes.Keys.SelectMany(node => new NodeController().Decide(Context, node).Parts)
            .Concat(State.DependentTasks.Keys.SelectMany(task => new DependencyController().Decide(Context, task).Parts)))
            Plane.Propose(part);
    }

    /// <summary>Without the counts of refusing nodes, which are updated only when the task might fit.</summary>
    private string OutcomeOf(ServiceTask task) => $"{State.NameOf(task)} {task.NodeId} {task.Nomination} {task.Eviction?.Reason} "
        + task.Status.Error.Split(["no suitable node", "cannot take"], StringSplitOptions.None)[0];

    private void Schedule()
    {
        var isDue = _wakeAt <= Plane.Now;
        if (Plane.Store.ChangeSince(_seen.Index) is { } change)
            isDue |= _scheduler.KeysOf(_scheduler.Watches.Filter(change), _seen).Any();
        _seen = State;
        if (!isDue)
            return;
        var decision = _scheduler.Decide(Context, "");
        _wakeAt = decision.RequeueAt;
        foreach (var part in decision.Parts)
        {
            var before = State;
            Assert.That(Plane.Propose(part).Rejection, Is.Null);
            Scheduled(before, State);
        }
    }

    private void RunAgents()
    {
        foreach (var task in State.Tasks.Values.Where(task => task.NodeId is { } node && State.Node(node)!.IsReady && !task.Status.State.IsTerminal()))
            if (task.Desired <= TaskState.Complete)
                Plane.Report(task, task.Desired == TaskState.Ready ? TaskState.Ready : TaskState.Running);
            else if (!DelaysStops)
                Plane.Report(task, TaskState.Shutdown);
    }

    private static (string Key, string Value)[] Parse(string settings) => StoryWords.Settings(StoryWords.Of($"set {settings}"));

    private static ServiceSpec Apply(ServiceSpec spec, (string Key, string Value) setting) => setting.Key switch
    {
        "job" => spec with
        {
            Mode = new ServiceMode { Kind = ModeKind.ReplicatedJob, MaxConcurrent = spec.Mode.Replicas, TotalCompletions = ulong.Parse(setting.Value) },
        },
        "global" => spec with { Mode = new ServiceMode { Kind = ModeKind.Global } },
        _ => StorySettings.Apply(spec, setting),
    };
}
