using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>They ask any manager for anything, and mostly do not care whether it worked.</summary>
internal sealed class People(SimulatedCluster cluster) : IWorkload
{
    private const int MostServices = 5;
    private const long MiB = 1 << 20;

    private readonly int _slowestSeconds = cluster.Random.Next(2, 30);
    private readonly HashSet<string> _usedIds = new(StringComparer.Ordinal);
    private bool _waits;

    public void Begin()
    {
        cluster.Observers.Add((_, state) => _usedIds.UnionWith(state.Services.Keys));
        PlanNext();
    }

    /// <summary>What was asked for last can be had: all services work, and fit on the nodes.</summary>
    /// <returns>true when nothing is left to ask for</returns>
    public bool HaveSaidAll()
    {
        if (_waits)
            return false;
        var state = cluster.Rules.State;
        ImmutableArray<Change> wish = state.Nodes.Count == 0
            ? Founding()
            : [.. LastWishes(state).FirstOrDefault([])];
        if (wish.IsEmpty)
            return true;
        if (cluster.AnyManager() is { } manager)
            Ask(manager, [.. wish]);
        return false;
    }

    private void PlanNext() => cluster.After(TimeSpan.FromSeconds(cluster.Random.Next(1, _slowestSeconds)), () =>
    {
        if (cluster.IsHealed)
            return;
        if (cluster.AnyManager() is { } manager)
            Ask(manager, [.. manager.State.Nodes.IsEmpty ? Founding() : Wish(manager.State, manager.Clock.GetUtcNow())]);
        PlanNext();
    });

    private void Ask(Manager manager, ImmutableArray<Change> changes)
    {
        if (changes.IsEmpty || changes.Any(RevivesService))
            return;
        _waits = true;
        manager.Propose(new Transaction { Changes = changes, Format = Transaction.CurrentFormat }, fence: 0, _ => _waits = false);
        // A manager that dies never answers.
        cluster.After(TimeSpan.FromSeconds(5), () => _waits = false);
    }

    /// <summary>Ids derive from the index of a manager's state, so a stale manager repeats one. Real ids are random.</summary>
    private bool RevivesService(Change change) => change is { Value: Service, BasedOn: 0 }
        && _usedIds.Contains(change.Key) && !cluster.Rules.State.Services.ContainsKey(change.Key);

    private ImmutableArray<Change> Founding() =>
    [
        .. cluster.Hosts.Select(host => Change.Create(NodeChanges.Joined(
            host.Id, NodeRole.Worker, new JoinRequest { Hostname = host.Id.Value }, host.Clock.Steady))),
    ];

    private ImmutableArray<Change> Wish(StateSnapshot state, DateTimeOffset now)
    {
        var random = cluster.Random;
        var choice = random.Next(15);
        if (state.Services.IsEmpty || (choice < 3 && state.Services.Count < MostServices))
            return UserWrites.Create(state, new ServiceId($"s{state.Index}"), NewSpec(state), now);
        if (choice < 6)
            return ChangeNode(state.Nodes.Values.ElementAt(random.Next(state.Nodes.Count)), (Availability)random.Next(3));
        var service = state.Services.Values.ElementAt(random.Next(state.Services.Count));
        return choice switch
        {
            6 => [Change.Delete(service)],
            7 or 8 => UserWrites.Update(state, service, WithSize(service.Spec, random.Next(2 * cluster.Hosts.Length)), now),
            9 => Revisions.Back(state, service, "manually requested rollback", now),
            10 => UserWrites.Update(state, service, service.Spec, now),
            11 when service.UpdateStatus is { State: UpdateState.Paused, From: not null } => [Revisions.Promoted(service, now)],
            14 => [Change.Delete(service), .. UserWrites.Create(state, new ServiceId($"s{state.Index}"), service.Spec, now)],
            _ => UserWrites.Update(state, service, WithImage(service.Spec, AnyImage()), now),
        };
    }

    private IEnumerable<ImmutableArray<Change>> LastWishes(StateSnapshot state)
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
