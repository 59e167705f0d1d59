using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Simulated users. They send random requests to random managers and mostly ignore the results.</summary>
internal sealed class People(SimulatedCluster cluster) : IWorkload
{
    private const int MaxServices = 5;
    private const long MiB = 1 << 20;

    private readonly int _maxGapSeconds = cluster.Random.Next(2, 30);
    private readonly HashSet<string> _usedIds = new(StringComparer.Ordinal);
    private bool _isWaiting;

    public void Begin()
    {
        cluster.Observers.Add((_, state) => _usedIds.UnionWith(state.Services.Keys));
        PlanNext();
    }

    /// <summary>Sends the final requests, after which all services have working images and fit on the nodes.</summary>
    /// <returns>True when no request is left.</returns>
    public bool HaveSaidAll()
    {
        if (_isWaiting)
            return false;
        var state = cluster.Rules.State;
        ImmutableArray<Change> request = state.Nodes.Count == 0
            ? JoinAllHosts()
            : [.. FinalRequests(state).FirstOrDefault([])];
        if (request.IsEmpty)
            return true;
        if (cluster.AnyManager() is { } manager)
            Submit(manager, [.. request]);
        return false;
    }

    private void PlanNext() => cluster.After(TimeSpan.FromSeconds(cluster.Random.Next(1, _maxGapSeconds)), () =>
    {
        if (cluster.IsHealed)
            return;
        if (cluster.AnyManager() is { } manager)
            Submit(manager, [.. manager.State.Nodes.IsEmpty ? JoinAllHosts() : RandomRequest(manager.State, manager.Clock.GetUtcNow())]);
        PlanNext();
    });

    private void Submit(Manager manager, ImmutableArray<Change> changes)
    {
        if (changes.IsEmpty || changes.Any(RevivesService))
            return;
        _isWaiting = true;
        manager.Propose(new Transaction { Changes = changes }, fence: 0, _ => _isWaiting = false);
        // A manager that crashes never responds.
        cluster.After(TimeSpan.FromSeconds(5), () => _isWaiting = false);
    }

    /// <summary>Ids derive from the index of a manager's state, so a stale manager repeats one. Real ids are random.</summary>
    private bool RevivesService(Change change) => change is { Value: Service, BaseVersion: 0 }
        && _usedIds.Contains(change.Key) && !cluster.Rules.State.Services.ContainsKey(change.Key);

    private ImmutableArray<Change> JoinAllHosts() =>
    [
        .. cluster.Hosts.Select(host => Change.Create(NodeChanges.Joined(
            host.Id, NodeRole.Worker, new JoinRequest { Hostname = host.Id.Value }, host.Clock.Steady))),
    ];

    private ImmutableArray<Change> RandomRequest(StateSnapshot state, DateTimeOffset now)
    {
        var random = cluster.Random;
        var choice = random.Next(15);
        if (state.Services.IsEmpty || (choice < 3 && state.Services.Count < MaxServices))
            return UserWrites.Create(state, new ServiceId($"s{state.Index}"), NewSpec(state), now);
        if (choice < 6)
            return ChangeNode(state.Nodes.Values.ElementAt(random.Next(state.Nodes.Count)), (Availability)random.Next(3));
        var service = state.Services.Values.ElementAt(random.Next(state.Services.Count));
        return choice switch
        {
            6 => [Change.Delete(service)],
            7 or 8 => UserWrites.Update(state, service, WithSize(service.Spec, random.Next(2 * cluster.Hosts.Length)), now),
            9 => Revisions.RollBack(state, service, "manually requested rollback", now),
            10 => UserWrites.Update(state, service, service.Spec, now),
            11 when service.UpdateStatus is { State: UpdateState.Paused, From: not null } => [Revisions.Promoted(service, now)],
            14 => [Change.Delete(service), .. UserWrites.Create(state, new ServiceId($"s{state.Index}"), service.Spec, now)],
            _ => UserWrites.Update(state, service, WithImage(service.Spec, AnyImage()), now),
        };
    }

    private IEnumerable<ImmutableArray<Change>> FinalRequests(StateSnapshot state)
    {
        var now = cluster.Hosts[0].Clock.Steady;
        var drained = state.Nodes.Count > 3 ? state.Nodes.Keys.First() : "";
        if (state.Volumes.Values.Any(volume => volume.NodeId.Value == drained && (volume.IsBound || !volume.Slots.IsEmpty)))
            drained = ""; // tasks would wait for that node, and so would their updates
        foreach (var node in state.Nodes.Values)
            if (ChangeNode(node, node.Key == drained ? Availability.Drain : Availability.Active) is { IsEmpty: false } change)
                yield return change;
        foreach (var service in state.Services.Values)
        {
            var spec = WithSize(service.Spec, Math.Min(FittingReplicas(state, service), cluster.Hosts.Length));
            if (!Images.Is(spec.Template.Container.Image, GoodFor(spec)))
                spec = WithImage(spec, GoodFor(spec));
            if (spec != service.Spec || service.UpdateStatus is { IsPaused: true })
                yield return UserWrites.Update(state, service, spec, now);
        }
    }

    /// <summary>An update cannot complete while a volume ties tasks to a node that is full.</summary>
    private static int FittingReplicas(StateSnapshot state, Service service)
    {
        var waiting = service is { UpdateStatus.IsPaused: true, Spec.Template.Container.Mounts: [{ Type: MountType.Volume }] }
            ? state.TasksOf(service.Id).Values.Count(task => task.Desired <= TaskState.Complete && Goal.HasNoRoom(state, task))
            : 0;
        return Math.Max((int)service.Spec.Mode.Replicas - waiting, 0);
    }

    private static ImmutableArray<Change> ChangeNode(Node node, Availability availability) => node.Spec.Availability == availability
        ? []
        : [Change.Update(node with { Spec = node.Spec with { Availability = availability } })];

    private ServiceSpec NewSpec(StateSnapshot state)
    {
        var random = cluster.Random;
        var kind = random.Next(2) == 0 ? ModeKind.Replicated : (ModeKind)random.Next(4);
        var order = (UpdateOrder?)new[] { UpdateOrder.StopFirst, UpdateOrder.StartFirst }[random.Next(2)];
        var policy = new UpdatePolicy
        {
            Parallelism = (ulong)random.Next(4),
            Delay = TimeSpan.FromSeconds(random.Next(2) * 5),
            Order = random.Next(3) == 0 ? null : order,
            FailureAction = (FailureAction)random.Next(3),
            MaxFailureRatio = random.Next(2) * 0.5,
        };
        var spec = new ServiceSpec
        {
            Name = $"name{state.Index}",
            Mode = new ServiceMode { Kind = kind, MaxConcurrent = (ulong)random.Next(4), TotalCompletions = (ulong)random.Next(1, 6) },
            Update = policy,
            Rollback = policy,
            Template = new TaskTemplate
            {
                Container = new ContainerSpec { Image = Images.Good, Mounts = AnyMounts($"data{state.Index}") },
                Resources = new ResourceRequirements
                {
                    Reservations = new NodeResources { MemoryBytes = random.Next(5) * 128 * MiB },
                },
            },
        };
        return WithSize(WithImage(spec, GoodFor(spec)), random.Next(2 * cluster.Hosts.Length));
    }

    /// <param name="name">used by no other service, until this one is removed and created again</param>
    private ImmutableArray<Mount> AnyMounts(string name) => cluster.Random.Next(8) switch
    {
        0 => [new Mount { Type = MountType.Volume, Source = name, Target = "/data" }],
        1 => [new Mount { Type = MountType.Volume, Source = name + "-{{.Task.Slot}}", Target = "/data" }],
        2 or 3 => [new Mount { Type = MountType.Bind, Source = $"/srv/{name}", Target = "/data" }],
        4 => [new Mount { Type = MountType.Bind, Source = $"/srv/{name}", Target = "/data", ReadOnly = true }],
        _ => [],
    };

    private string AnyImage() => cluster.Random.Next(6) switch
    {
        0 => Images.Fails,
        1 => Images.Missing,
        2 => Images.Ends,
        _ => Images.Good,
    };

    private static string GoodFor(ServiceSpec spec) => spec.Mode.IsJob ? Images.Ends : Images.Good;

    private ServiceSpec WithImage(ServiceSpec spec, string kind) => spec with
    {
        Template = spec.Template with { Container = spec.Template.Container with { Image = $"{kind}:{cluster.Random.Next(100)}" } },
    };

    private static ServiceSpec WithSize(ServiceSpec spec, int replicas) => spec.Mode.Kind != ModeKind.Replicated
        ? spec
        : spec with { Mode = spec.Mode with { Replicas = (ulong)replicas } };
}
