using Orchestrator.Control;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>The pure control plane with nodes a, b and c, whose engines create the volumes of their tasks.</summary>
internal sealed class VolumeCluster
{
    public VolumeCluster()
    {
        Plane.AddCluster();
        foreach (var name in new[] { "a", "b", "c" })
            Plane.AddNode(name, node => node with
            {
                Description = node.Description with { Runtime = "docker", Capabilities = AgentCapabilities.Volumes },
            });
    }

    public ControlPlane Plane { get; } = new();

    public StateSnapshot State => Plane.State;

    /// <summary>What a node finds in a container that it has created.</summary>
    public Func<ContainerSpec, ContainerFacts?> FactsOf { get; set; } = _ => null;

    /// <summary>For tests that need a certain claim, whatever facts lead to it.</summary>
    public Func<ContainerSpec, WriterClaim?> ClaimOf { get; set; } = _ => null;

    /// <summary>What a node reports about a task that enters the state.</summary>
    public Func<ServiceTask, TaskState, ImmutableArray<ImageVolume>> ImageVolumesOf { get; set; } = (_, _) => [];

    /// <summary><c>data a</c>, <c>data b stale</c></summary>
    public string[] Copies => [.. State.Volumes.Values.Select(copy => $"{copy.Name} {copy.NodeId}{(copy.IsStale ? " stale" : "")}")];

    public static Mount Named(string name) => new() { Type = MountType.Volume, Source = name, Target = $"/{name[..2]}" };

    public static ServiceSpec Only(ServiceSpec spec, string? node) => spec with
    {
        Template = spec.Template with { Placement = new Placement { Constraints = node is null ? [] : [$"node.id=={node}"] } },
    };

    public static ServiceSpec Mounting(ServiceSpec spec, params Mount[] mounts) =>
        spec with { Template = spec.Template with { Container = spec.Template.Container with { Mounts = [.. mounts] } } };

    public static ServiceSpec OptedOut(ServiceSpec spec) => spec with { Labels = spec.Labels.Add(ServiceOptions.VolumeFailover.Label, "true") };

    public ServiceId Create(string name, Mount mount, int replicas = 1, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        var id = Plane.AddService(name, replicas, spec => (change ?? (same => same))(Mounting(spec, mount)));
        Run();
        return id;
    }

    /// <summary>A service without constraints whose task runs on node a, the busiest node.</summary>
    public ServiceId CreateOnA(string name, Mount mount, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        Set(Availability.Pause, "b", "c");
        Plane.AddService($"{name}-load", 3);
        var id = Create(name, mount, change: change);
        Set(Availability.Active, "b", "c");
        return id;
    }

    public void Update(ServiceId id, Func<ServiceSpec, ServiceSpec>? change = null)
    {
        Plane.UpdateService(id, change ?? (same => same), template: true);
        Run();
    }

    public void Scale(ServiceId id, int replicas)
    {
        Plane.Scale(id, replicas);
        Run();
    }

    public void Remove(ServiceId id)
    {
        Plane.Apply(Change.Delete(State.Service(id)!));
        Run();
    }

    public void Set(Availability availability, params string[] nodes)
    {
        foreach (var name in nodes)
            Plane.ChangeNode(name, node => node with { Spec = node.Spec with { Availability = availability } });
        Run();
    }

    public void Set(NodeState state, params string[] nodes)
    {
        foreach (var name in nodes)
            Plane.SetNodeState(name, state);
        Run();
    }

    public void SetVersion(string name, string version) =>
        Plane.ChangeNode(name, node => node with { Description = node.Description with { DaemonVersion = version } });

    /// <summary>Leaves only the tasks to show where data is, as version 0.2 did.</summary>
    public void ForgetVolumes()
    {
        foreach (var name in State.Nodes.Keys)
            Report(name, _ => new());
        Plane.Apply([.. State.Volumes.Values.Select(Change.Delete), .. State.Placements.Values.Select(Change.Delete)]);
    }

    /// <summary>Migrates the state as if version 0.2 had stored it.</summary>
    public void Upgrade()
    {
        ForgetVolumes();
        Assert.That(Plane.Propose(OlderState.MigrationFrom(OlderState.OfVersion02, State, Plane.Now)).Rejection, Is.Null);
    }

    public void Write(string volume, Func<VolumeWrites, IEnumerable<Change>> decide)
    {
        Plane.Apply([.. decide(new VolumeWrites(State, volume, Plane.Ids.Next(), Plane.Now))]);
        Run();
    }

    public void Report(string name, Func<VolumeInventory, VolumeInventory> change) => Plane.ChangeNode(
        name, node => node with { Description = node.Description with { Volumes = change(node.Description.Volumes ?? new()) } });

    public void AddToEngine(string node, string volume, string id = "", bool isLocal = true) => Report(node, inventory =>
        inventory.Find(volume) is null
            ? inventory with { Volumes = inventory.Volumes.Add(new EngineVolume { Name = volume, Id = id, IsLocal = isLocal }) }
            : inventory);

    /// <summary>The nodes of the tasks that run and are not suspended, by slot, as <c>abc</c>.</summary>
    public string NodesOf(ServiceId id) =>
        string.Concat(Plane.Running(id).Where(task => !State.Node(task.NodeId!.Value)!.IsDown && !Suspensions.IsStopped(task)).Select(task => task.NodeId));

    public string ReasonOf(ServiceId id) => Plane.Wanted(id).Single(task => task.NodeId is null).Status.Error;

    public Assignment AssignmentOf(ServiceTask task) => AssignmentDiff
        .Between(AssignmentView.Empty, State, task.NodeId!.Value, _ => false).Put.Single(one => one.TaskId == task.Id);

    public void Report(ServiceTask task, TaskState state)
    {
        if (state is TaskState.Ready or TaskState.Running)
            foreach (var mount in AssignmentOf(task).Template.Container.Mounts)
                if (mount.Volume?.Labels.GetValueOrDefault(LabelNames.VolumeId) is { } id)
                    AddToEngine(task.NodeId!.Value.Value, mount.Source, id);
        var status = new TaskStatus
        {
            State = state, Timestamp = Plane.Now, Container = state == TaskState.Rejected ? null : new(), Volumes = ImageVolumesOf(task, state),
        };
        var container = State.SpecOf(task).Template.Container;
        status = status with { Facts = FactsOf(container) is { } facts ? [facts] : [], Claim = ClaimOf(container) };
        Plane.Apply([.. StatusDecision.Decide(State, [new(task.NodeId!.Value, new() { TaskId = task.Id, Status = status })], Plane.Now)]);
    }

    /// <summary>By default 90 s pass, more than a drain's deadline.</summary>
    public void Run(int rounds = 30)
    {
        for (var round = 0; round < rounds; round++)
        {
            Plane.Settle();
            foreach (var task in State.Tasks.Values.Where(task => task.Status.State.HoldsResources() && task.Status.State != task.Desired
                && State.Node(task.NodeId!.Value)?.IsReady == true))
                if (task.Desired != TaskState.Complete || !State.SpecOf(task).Labels.ContainsKey(OneOffLabels.Source))
                    Report(task, task.Desired > TaskState.Shutdown ? TaskState.Shutdown : task.Desired);
                else if (task.Status.State != TaskState.Running)
                    Report(task, TaskState.Running);
            Reconcile(new VolumeController());
            Reconcile(new SuspensionController());
            SuspendAndResume();
            Plane.Advance(TimeSpan.FromSeconds(3));
        }
    }

    private void Reconcile(IController controller)
    {
        foreach (var key in controller.KeysOf(new StateChange(State, null), State))
            foreach (var part in controller.Decide(new ReconcileContext(State, Plane.Now, Plane.Ids), key).Parts)
                Plane.Apply([.. part.Changes]);
    }

    /// <summary>As the agents do, except that no lease expires.</summary>
    private void SuspendAndResume()
    {
        foreach (var task in State.Tasks.Values.Where(task => task.Status.State == TaskState.Running
            && State.Node(task.NodeId!.Value)?.IsReady == true))
            if (task.Suspension is { } wanted && wanted.PhaseIn(task.Status) is null)
                ReportPhase(task, wanted.Number, SuspensionPhase.Stopped, $"stopped: {wanted.Reason}");
            else if (task is { Suspension: null, Status.Suspension: { Phase: SuspensionPhase.Stopped } stopped })
                ReportPhase(task, stopped.Number, SuspensionPhase.Resumed, "");

        void ReportPhase(ServiceTask task, int number, SuspensionPhase phase, string error) => Plane.Apply(Change.Update(task with
        {
            Status = task.Status.WithError(error) with { Suspension = new() { Number = number, Phase = phase } },
        }));
    }
}
