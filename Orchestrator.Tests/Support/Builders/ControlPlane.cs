using Orchestrator.Control;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>The store and the controllers' decision logic, stepped by hand without clock, thread or disk.</summary>
internal sealed class ControlPlane(int seed = 1)
{
    public const long Core = 1_000_000_000;
    public const long MiB = 1 << 20;

    private readonly Random random = new(seed);
    private SchedulingController scheduling = new();
    private ulong index;

    public StateStore Store { get; } = new();

    public StateSnapshot State => Store.Current;

    public DateTimeOffset Now { get; private set; } = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Every command that was proposed, refused ones too, as the log would hold them.</summary>
    public List<byte[]> Log { get; } = [];

    public UsageSnapshot Usage { get; set; } = UsageSnapshot.Empty;

    public NodeReports Reports { get; set; } = NodeReports.Assumed;

    public Random Random => random;

    public IdSource Ids => new(random.NextBytes);

    /// <summary>How far the clocks of the nodes are ahead.</summary>
    public TimeSpan ClockErrorOfNodes { get; set; }

    public void Advance(TimeSpan by) => Now += by;

    /// <summary>If set, the format of every entry, as in the log of an older release.</summary>
    public int? Format { get; set; }

    public Applied Propose(Transaction transaction)
    {
        var bytes = RecordSerializer.Serialize(transaction with { Format = Format ?? transaction.Format });
        Log.Add(bytes);
        return Store.Apply(++index, bytes);
    }

    public void Apply(params ReadOnlySpan<Change> changes)
    {
        var applied = Propose(Transaction.Of(changes));
        Assert.That(applied.Rejection, Is.Null);
    }

    public Node AddNode(string name, Func<Node, Node>? change = null)
    {
        var node = new Node
        {
            Id = new NodeId(name),
            Meta = ObjectMeta.New(Now),
            Description = new NodeDescription
            {
                Hostname = name,
                Platform = new Platform { Os = "linux", Architecture = "x86_64" },
                Resources = new NodeResources { NanoCpus = 4 * Core, MemoryBytes = 4096 * MiB },
            },
            Status = new NodeStatus { State = NodeState.Ready, Since = Now },
        };
        Apply(Change.Create(change?.Invoke(node) ?? node));
        return State.Node(node.Id)!;
    }

    /// <summary>Adds the cluster record and the ingress network.</summary>
    public void AddCluster()
    {
        var cluster = new Cluster { Id = new ClusterId("cluster"), Meta = ObjectMeta.New(Now) };
        var ingress = IngressNetwork.New(State, cluster, new NetworkId("net-ingress"), Now);
        Apply(Change.Create(ingress.Cluster), Change.Create(ingress.Network));
    }

    public void ChangeCluster(Func<Cluster, Cluster> change) => Apply(Change.Update(change(State.Cluster!)));

    /// <summary>Creates a network as the API does.</summary>
    public SwarmNetwork AddNetwork(string name, Func<NetworkSpec, NetworkSpec>? change = null)
    {
        var spec = new NetworkSpec { Name = name };
        var wanted = new SwarmNetwork
        {
            Id = new NetworkId($"net-{name}"), Meta = ObjectMeta.New(Now), Spec = change?.Invoke(spec) ?? spec,
        };
        Assert.That(Subnets.TryAllocate(State, wanted, out var network, out var problem), Is.True, problem);
        Apply(Change.Create(network!), Change.Update(State.Cluster! with { LastNetwork = network!.Number }));
        return State.Network(network.Id)!;
    }

    /// <summary>Marks a node as supporting networks and encryption, as its session would. For few nodes only.</summary>
    public static Node WithNetworks(Node node) => node with
    {
        Number = 1, Description = node.Description with { Networking = new NodeNetworking { PublicKey = "key" } },
    };

    public void ChangeNode(string name, Func<Node, Node> change) =>
        Apply(Change.Update(change(State.Node(new NodeId(name))!)));

    /// <summary>Gives the node a version that gets no new work.</summary>
    public static Node Outdated(Node node) => node with { Description = node.Description with { DaemonVersion = "0.6.0" } };

    public static Node Upgraded(Node node) => node with { Description = node.Description with { DaemonVersion = "0.7.0" } };

    public void SetNodeState(string name, NodeState state) =>
        ChangeNode(name, node => node with { Status = node.Status with { State = state, Since = Now } });

    public ServiceId AddService(string name, int replicas, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        var spec = new ServiceSpec
        {
            Name = name,
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
            Mode = new ServiceMode { Replicas = (ulong)replicas },
        };
        var id = new ServiceId($"id-{name}");
        Apply([.. UserWrites.Create(State, id, change?.Invoke(spec) ?? spec, Now)]);
        return id;
    }

    /// <param name="template">forces the tasks to be replaced, regardless of other changes</param>
    public void UpdateService(ServiceId id, Func<ServiceSpec, ServiceSpec> change, bool template = false)
    {
        var old = State.Service(id)!;
        var spec = change(old.Spec);
        if (template)
            spec = spec with { Template = spec.Template with { ForceUpdate = spec.Template.ForceUpdate + 1 } };
        Apply([.. UserWrites.Update(State, old, spec, Now)]);
    }

    /// <summary>Creates a secret, or rotates an existing one, as the API does.</summary>
    public Secret AddVersion(string name)
    {
        var id = new FileId(Ids.Next());
        if (State.SecretNamed(name) is { } present)
            Apply([.. FileVersions.RotationChanges(State, present, present with { Id = id }, Now)]);
        else
            Apply(Change.Create(new Secret { Id = id, Meta = ObjectMeta.New(Now), Name = name }));
        return State.SecretNamed(name)!;
    }

    public void Scale(ServiceId id, int replicas) =>
        UpdateService(id, spec => spec with { Mode = spec.Mode with { Replicas = (ulong)replicas } });

    /// <summary>Applies an agent's status report if it advances the task's state.</summary>
    public void Report(ServiceTask task, TaskState state, string error = "")
    {
        var stored = State.Task(task.Id)!;
        if (state > stored.Status.State)
            Apply(Change.Update(stored with
            {
                Meta = stored.Meta.Touched(Now),
                RunningSince = stored.RunningSince ?? (state == TaskState.Running ? Now : null),
                Status = new TaskStatus { State = state, Timestamp = Now + ClockErrorOfNodes, Error = error },
            }));
    }

    /// <summary>Runs the controllers until none has anything to change. Returns the next wake-up time.</summary>
    public DateTimeOffset? Settle()
    {
        for (var round = 0; round < 200; round++)
        {
            var context = new ReconcileContext(State, Now, Ids) { Usage = Usage, Reports = Reports };
            DateTimeOffset? wakeAt = null;
            var decided = false;
            foreach (var key in State.ServicesWithHistory)
            {
                var decision = Decide(context with { State = State }, new ServiceId(key));
                decided |= Made(decision.Changes.IsEmpty ? null : new Transaction { Changes = decision.Changes });
                if (decision.RequeueAt is { } at && (wakeAt is null || at < wakeAt))
                    wakeAt = at;
            }
            foreach (var part in State.Nodes.Keys.ToArray().SelectMany(
                node => new NodeController().Decide(context with { State = State }, node).Parts))
                decided |= Made(part);
            foreach (var part in State.DependentTasks.Keys.ToArray().SelectMany(
                task => new DependencyController().Decide(context with { State = State }, task).Parts))
                decided |= Made(part);
            foreach (var part in Schedule(context with { State = State }).Parts)
                decided |= Made(part);
            if (!decided)
                return wakeAt;
        }
        throw new AssertionException($"the deciders never come to rest:\n{string.Join('\n', Log.TakeLast(8).Select(Describe))}");
    }

    /// <summary>Also asserts that, when the fast path finds nothing to do, a full reconciliation agrees.</summary>
    private static Decision Decide(ReconcileContext context, ServiceId id)
    {
        var decision = ServiceReconciler.Decide(context, id);
        if (ReferenceEquals(decision, Decision.Nothing) && context.State.Service(id) is { } service)
        {
            var reconciled = ServiceReconciler.Reconcile(context, service, out _);
            // An NUnit constraint and its message would cost more than the decision.
            if (!reconciled.Changes.IsEmpty || reconciled.RequeueAt is not null)
                Assert.Fail($"the fast path missed {reconciled} for {service}");
        }
        return decision;
    }

    /// <summary>Discards the leader's in-memory scheduler state.</summary>
    public void ChangeLeader() => scheduling = new();

    /// <summary>Tries every pending task, whatever changed. The scheduler keeps memory only of addresses.</summary>
    private ControllerDecision Schedule(ReconcileContext context)
    {
        _ = scheduling.KeysOf(new StateChange(context.State, null), context.State);
        return scheduling.Decide(context, "pending");
    }

    /// <summary>
    /// Moves each task to its desired state. A job's task runs first and completes on the next call.
    /// </summary>
    /// <param name="share">the fraction of reports that are delivered</param>
    public void RunAgents(double share = 1)
    {
        foreach (var task in State.Tasks.Values.Where(task => task.NodeId is not null && !task.Status.State.IsTerminal()))
            if ((share >= 1 || random.NextDouble() < share) && State.Node(task.NodeId!.Value)?.Status.State == NodeState.Ready)
                Report(task, task switch
                {
                    { Desired: >= TaskState.Shutdown } => TaskState.Shutdown,
                    { Desired: TaskState.Complete, Status.State: < TaskState.Running } => TaskState.Running,
                    _ => task.Desired,
                });
    }

    /// <summary>Alternates controllers and agents until the state stops changing.</summary>
    public void Converge()
    {
        for (var round = 0; round < 200; round++)
        {
            var before = State.Index;
            Settle();
            RunAgents();
            if (State.Index == before)
                return;
        }
        throw new AssertionException("the deciders and the agents never come to rest");
    }

    public ServiceTask[] Wanted(ServiceId id) =>
        [.. State.TasksOf(id).Values.Where(task => task.Desired <= TaskState.Complete).OrderBy(task => task.Slot)];

    public ServiceTask[] Running(ServiceId id) =>
        [.. Wanted(id).Where(task => task.Status.State == TaskState.Running)];

    private static string Describe(byte[] command) => string.Join(", ", RecordSerializer.Deserialize<Transaction>(command).Changes
        .Select(change => change.Value switch
        {
            ServiceTask task => $"{change.Kind} {task.Id.Value[..5]} {task.ServiceId}.{task.SlotKey} revision {task.Revision} "
                + $"{task.Desired}/{task.Status.State} on {task.NodeId} {task.Eviction?.Reason} {task.Status.Error}",
            Service service => $"{change.Kind} {service.Id} {service.UpdateStatus} {service.Job?.Newest}",
            _ => $"{change.Kind} {change.Key}",
        }));

    private bool Made(Transaction? part)
    {
        if (part is null)
            return false;
        Assert.That(Propose(part).Rejection, Is.Null, "a decision made on the newest state holds");
        return true;
    }
}
