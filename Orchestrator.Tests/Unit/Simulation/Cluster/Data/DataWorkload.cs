using Orchestrator.Control.Images;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Two teams and an administrator, who draw everyday operations without waiting for earlier ones.</summary>
internal sealed class DataWorkload(DataScenario scenario) : IWorkload
{
    private const string Blue = "blue";

    /// <summary>Both namespaces have a wiki, so that equal names meet in engines and in the repository.</summary>
    private readonly (string Space, string Name)[] _services =
    [
        .. Specs.Services.Select(name => (scenario.Any(["", Blue]), name))
            .Union([("", Specs.Wiki), (Blue, Specs.Wiki)]),
    ];

    private readonly Dictionary<string, ServiceCommands> _teams = new(StringComparer.Ordinal)
    {
        [""] = new(scenario, ""), [Blue] = new(scenario, Blue),
    };

    private readonly int _longestPause = scenario.Any([4, 8, 16]);

    private SimulatedCluster Cluster => scenario.Cluster;

    private StateSnapshot State => scenario.State;

    private Host AnyHost => scenario.Any(Cluster.Hosts);

    public void Begin()
    {
        // Few operations complete among faults of the consensus, so most seeds have none.
        if (scenario.OneIn(6))
            Cluster.World.Faults.Begin();
        else
            Cluster.World.Heal();
        scenario.Faults.Load(
        [
            new Core.Model.Cluster { Id = new ClusterId("simulated"), CaKey = "key" },
            new ClusterNamespace { Name = Blue },
            .. Cluster.Hosts.Select(host =>
                NodeChanges.Joined(host.Id, NodeRole.Worker, new() { Hostname = host.Id.Value }, scenario.Now)),
        ]);
        SetUp();
    }

    /// <summary>Repairs what the users broke, and then restores every volume that has a successful backup.</summary>
    public bool HaveSaidAll()
    {
        Cluster.Usage.Set(Specs.Web, new());
        if (MissingSetup().Concat(Repairs()).FirstOrDefault() is { } request)
        {
            request();
            return false;
        }
        if (State.All(StoredKinds.BackupRuns).Values.Any(run => !run.IsOver)
            || State.All(StoredKinds.VolumeMoves).Values.Any(move => !move.IsOver))
            return false;
        if (scenario.Backups.Unverified.FirstOrDefault() is not { } volume)
            return true;
        new VolumeCommands(scenario, volume).Restore(node: null);
        return false;
    }

    private void SetUp() => Cluster.After(TimeSpan.FromSeconds(5), () =>
    {
        if (MissingSetup().ToList() is [_, ..] requests)
        {
            requests.ForEach(request => request());
            SetUp();
            return;
        }
        scenario.Faults.Begin();
        Continue();
    });

    private IEnumerable<Action> MissingSetup()
    {
        var policies = State.All(StoredKinds.BackupPolicies);
        foreach (var (space, team) in _teams)
        {
            if (State.In(space).SecretNamed(Specs.RepositorySecret) is null)
                yield return team.CreateRepositorySecret;
            foreach (var volume in Specs.Policies)
                if (!policies.TryGetValue(BackupPolicy.KeyOf(space, volume), out var policy)
                    || (Cluster.IsHealed && policy.Schedule.Length > 0))
                    yield return () => new VolumeCommands(scenario, EngineNames.Of(space, volume))
                        .SetPolicy(isScheduled: !Cluster.IsHealed && !scenario.OneIn(3));
        }
        foreach (var (space, name) in _services)
            if (State.In(space).ServiceNamed(name) is null)
                yield return () => _teams[space].Deploy(name, Specs.GoodImageOf(name));
    }

    private IEnumerable<Action> Repairs()
    {
        foreach (var node in State.Nodes.Values.Where(node => node.Spec.Availability != Availability.Active))
            yield return () => SetAvailability(node.Id, Availability.Active);
        // A restored state lists the volumes that users have reset or removed since.
        foreach (var copy in State.Volumes.Values.Where(copy => copy is { IsActive: true, IsCreated: true }))
            if (scenario.Writes.MayBeEmpty(copy.Name)
                && scenario.HostOf(copy.NodeId).Storage!.Find(VolumeReference.To(copy)) is null)
                yield return new VolumeCommands(scenario, copy.Name).Reset;
            else if (IsSupersededWithoutSuccessor(copy))
                yield return () => new VolumeCommands(scenario, copy.Name).Select(copy);
        foreach (var service in State.Services.Values)
        {
            var image = Specs.GoodImageOf(service.Spec.Name);
            if (service.Spec.Template.Container.Image != image || service.UpdateStatus is { IsPaused: true })
                yield return () => _teams[service.Namespace].Deploy(service.Spec.Name, image);
        }
    }

    /// <summary>The managers were lost when only the source of a move had learned of the switch.</summary>
    private bool IsSupersededWithoutSuccessor(Volume copy) =>
        VolumeReference.To(copy).IsSuperseded(State.Node(copy.NodeId)!.Description.Volumes?.Find(copy.EngineName))
        && !Cluster.Hosts.SelectMany(host => host.Storage!.Volumes.Values)
            .Any(volume => volume.Name == copy.Name && volume.Entry.Identity is { IsStale: false });

    private void Continue() => scenario.Later(0, _longestPause, () =>
    {
        switch (Cluster.Random.Next(10))
        {
            case < 5: UseVolume(); break;
            case < 8: UseService(); break;
            default: UseCluster(); break;
        }
        Continue();
    });

    private void UseVolume()
    {
        if (State.Volumes.IsEmpty)
            return;
        var volume = new VolumeCommands(scenario, scenario.Any([.. State.Volumes.Values]).Name);
        volume.Read();
        switch (Cluster.Random.Next(16))
        {
            case < 4: volume.BackUp(); break;
            case < 7: volume.Move(AnyHost); break;
            case < 9: volume.Restore(scenario.OneIn(2) ? AnyHost : null); break;
            case < 11: volume.Reset(); break;
            case < 13: volume.Remove(); break;
            case 13: volume.RemoveStale(); break;
            case 14: volume.RemoveInEngines(); break;
            default: volume.Cancel(); break;
        }
    }

    private void UseService()
    {
        var (space, name) = scenario.Any(_services);
        var team = _teams[space];
        if (State.In(space).ServiceNamed(name) is not { } service)
        {
            team.Deploy(name, Specs.GoodImageOf(name));
            return;
        }
        var bad = name == Specs.Web ? Images.ServesErrors : Images.Fails;
        var image = name != Specs.Report && scenario.OneIn(3) ? bad : Specs.GoodImageOf(name);
        switch (Cluster.Random.Next(9))
        {
            case < 2: team.Deploy(name, image); break;
            case < 5:
                team.PushAndDeploy(name, image);
                if (scenario.OneIn(3))
                    scenario.Later(0, 2, PruneImages);
                break;
            case < 7: team.CleanUp(); break;
            case 7: team.RollBack(service); break;
            default: StartOver(team, service.Spec); break;
        }
    }

    /// <summary>Removes a service, empties one of its volumes, deploys it again and backs that volume up.</summary>
    private void StartOver(ServiceCommands team, ServiceSpec spec)
    {
        team.Remove(spec.Name);
        scenario.Later(15, 20, () => team.Deploy(spec.Name, Specs.GoodImageOf(spec.Name)));
        if (Specs.VolumesOf(spec).ToArray() is not [_, ..] names)
            return;
        var volume = new VolumeCommands(scenario, scenario.Any(names));
        scenario.Later(8, 15, scenario.OneIn(2) ? volume.Reset : volume.Remove);
        scenario.Later(30, 50, volume.BackUp);
    }

    private void UseCluster()
    {
        var host = AnyHost;
        switch (Cluster.Random.Next(7))
        {
            case < 2:
                SetAvailability(host.Id, Availability.Drain);
                scenario.Later(10, 100, () => SetAvailability(host.Id, Availability.Active));
                break;
            case 2: Rebalance(); break;
            case 3: PruneImages(); break;
            case 4: Cluster.Usage.Set(Specs.Web, new(Cpu: scenario.Any([0, 3]))); break;
            default:
                foreach (var site in State.Services.Values.Where(service => service.Spec.Name == Specs.Site))
                    host.Agent?.TrySay(new ActivationRequest { Services = [site.Id] });
                break;
        }
    }

    private void SetAvailability(NodeId id, Availability availability) =>
        scenario.Api.Write("", $"node update --availability {availability} {id}", manager =>
        {
            var node = manager.State.Node(id)!;
            var labels = availability == Availability.Drain && scenario.OneIn(2)
                ? StringMap.Empty.Add(LabelNames.MoveVolumes, manager.Ids.Next())
                : StringMap.Empty;
            var spec = node.Spec with { Availability = availability, Labels = labels };
            return [Change.Update(node with { Spec = spec })];
        });

    private void Rebalance() => scenario.Api.Write("", "rebalance", manager =>
    {
        var (state, now) = (manager.State.Unscoped, manager.Time.GetUtcNow());
        var scope = new RebalanceScope(state.Services.Values, MaxMoves: 5, WithLocalData: false);
        return Rebalancer.Begin(Rebalancer.Plan(state, scope, now, UsageSnapshot.Empty).Moves, now);
    });

    private void PruneImages()
    {
        var delay = PruneDelay.Of(State);
        if (delay > TimeSpan.Zero)
            Cluster.After(delay, () => PruneImages(delay));
        else
            PruneImages(delay);
    }

    private void PruneImages(TimeSpan minAge) => scenario.Api.Write("", "image prune", manager =>
    {
        var state = manager.State.Unscoped;
        foreach (var host in Cluster.Hosts.Where(host => host.Agent is { HasSession: true }))
            host.Storage!.PruneImages(
                [.. ImageCatalog.Needed(state), .. ImageCatalog.AwaitingDeployment(state)], minAge);
        return [];
    });
}
