using Orchestrator.Control.Images;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Two teams and an administrator, who draw everyday operations without waiting for earlier ones.</summary>
internal sealed class DataWorkload(DataScenario scenario) : IWorkload
{
    private const string Blue = "blue";

    /// <summary>An operation is drawn as often as it is listed.</summary>
    private static readonly ImmutableArray<Operation> Frequent =
    [
        Operation.BackUp, Operation.BackUp, Operation.BackUp, Operation.Move, Operation.Move, Operation.Restore,
        Operation.Restore, Operation.Reset, Operation.RemoveVolume, Operation.Deploy, Operation.Deploy, Operation.Push,
        Operation.CleanUp, Operation.Constrain, Operation.Constrain, Operation.Drain, Operation.Activate,
    ];

    private readonly Operation[] _operations =
    [
        .. Enum.GetValues<Operation>().Concat(Frequent).Where(scenario.Has)
            .Where(operation => operation is not (Operation.UsePullSecrets or Operation.RestoreCluster)),
    ];

    private readonly (string Space, string Name)[] _services = ChooseServices(scenario);

    private readonly Dictionary<string, ServiceCommands> _teams = new(StringComparer.Ordinal)
    {
        [""] = new(scenario, ""), [Blue] = new(scenario, Blue),
    };

    private readonly int _longestPause = scenario.Any([4, 8, 16]);

    private readonly FinalDrain _finalDrain = new(scenario);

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
        Cluster.Load(
        [
            new Core.Model.Cluster
            {
                Id = new ClusterId("simulated"), CaKey = "key",
                Spec = new() { Labels = StringMap.Empty.Add(LabelNames.MemoryEviction, "true") },
            },
            new ClusterNamespace { Name = Blue },
            .. Cluster.Hosts.Select(scenario.Nodes.Joined),
        ]);
        SetUp();
    }

    /// <summary>Repairs what the users broke, restores every volume that has a successful backup, and drains a node.</summary>
    public bool HaveSaidAll()
    {
        Cluster.Usage.Set(Specs.Web, Specs.LoadOf(Specs.Web));
        if (scenario.Api.IsWaiting)
            return false;
        if (MissingSetup().Concat(Repairs()).FirstOrDefault() is { } request)
        {
            request();
            return false;
        }
        if (State.All(StoredKinds.BackupRuns).Values.Any(run => !run.IsFinished)
            || State.All(StoredKinds.VolumeMoves).Values.Any(move => !move.IsFinished))
            return false;
        if (scenario.Backups.Unverified.FirstOrDefault() is not { } volume)
            return _finalDrain.Continue();
        new VolumeCommands(scenario, volume).Restore(node: null);
        return false;
    }

    /// <summary>No backup has these files. The first host has the project, unless a path that was not bound in time
    /// follows its service's first task.</summary>
    public bool HasFolders(Host host) => host == Cluster.Hosts[0]
        || PathCopies.All(State).Any(copy => copy.NodeId == host.Id);

    /// <summary>Random requests would seldom hit the few seconds of a load.</summary>
    public void DumpIsLoading(ServiceTask task)
    {
        if (Cluster.IsHealed)
            return;
        var (spec, host) = (State.SpecOf(task), scenario.HostOf(task.NodeId!.Value));
        // Loads are rare, so each one meets a deletion.
        scenario.Later(0, 1, () => _teams[spec.Namespace].DeletePod(task));
        var operation = scenario.Any([Operation.RemoveLabel, Operation.Constrain, Operation.Drain]);
        if (!scenario.Has(operation))
            return;
        scenario.Count(Effect.RequestDuringLoad);
        scenario.Later(0, 2, () =>
        {
            if (operation == Operation.Constrain)
                _teams[spec.Namespace].Constrain(spec.Name, Specs.NotOn(host.Id));
            else
                UseCluster(operation, host);
        });
    }

    /// <summary>Both namespaces have a wiki or none, so that equal names meet in engines and in the repository.</summary>
    private static (string Space, string Name)[] ChooseServices(DataScenario scenario)
    {
        List<(string Space, string Name)> services = [];
        while (services.Count < 2 || !services.Exists(service => PlainSpecs.Services.Contains(service.Name)))
            services =
            [
                .. Specs.Services.Concat(PlainSpecs.Services).Where(_ => scenario.OneIn(3))
                    .Select(name => (scenario.Any(["", Blue]), name)),
            ];
        if (services.Exists(service => service.Name == Specs.Wiki))
            services.AddRange([("", Specs.Wiki), (Blue, Specs.Wiki)]);
        if (scenario.OneIn(3))
            services.AddRange(Specs.Members.Select(name => ("", name)));
        return [.. services.Distinct()];
    }

    private void SetUp() => Cluster.After(TimeSpan.FromSeconds(5), () =>
    {
        if (MissingSetup().ToList() is [_, ..] requests)
        {
            if (!scenario.Api.IsWaiting)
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
            foreach (var volume in _services.Where(one => one.Space == space).SelectMany(one => Specs.PoliciesOf(one.Name)))
                if (!policies.TryGetValue(BackupPolicy.KeyOf(space, volume), out var policy)
                    || (Cluster.IsHealed && policy.Schedule.Length > 0))
                    yield return () => new VolumeCommands(scenario, EngineNames.Of(space, volume))
                        .SetPolicy(isScheduled: !Cluster.IsHealed && scenario.Has(Operation.BackUp) && !scenario.OneIn(3));
        }
        foreach (var (space, name) in _services)
            if (State.In(space).ServiceNamed(name) is null)
                yield return () => _teams[space].Deploy(name, Specs.GoodImageOf(name));
    }

    private IEnumerable<Action> Repairs()
    {
        foreach (var repair in scenario.Nodes.Repairs(_finalDrain.Host))
            yield return repair;
        // A restored state lists the volumes that users have reset or removed since. A removed node's data is given up.
        foreach (var copy in State.ManagedVolumes.Where(copy => copy.IsActive))
            if (State.Node(copy.NodeId) is null || (copy.IsCreated && scenario.Writes.MayBeEmpty(copy.Name)
                && scenario.HostOf(copy.NodeId).Storage!.Find(VolumeReference.To(copy)) is null))
                yield return new VolumeCommands(scenario, copy.Name).Reset;
        // Tasks that were stopped before their first start leave empty copies, between which only a user may choose.
        foreach (var mount in State.Tasks.Values.Where(State.IsUnscheduled).SelectMany(task => VolumeMounts.Of(State, task)))
            if (scenario.Writes.MayBeEmpty(mount.Name) && !State.ManagedVolumes.Any(copy => copy.Name == mount.Name)
                && State.Nodes.Values.Count(node => node.Description.Volumes?.Find(mount.Name) is not null) > 1)
                yield return new VolumeCommands(scenario, mount.Name).Reset;
        // A restore of one volume to another node warns that its task needs the other one there too.
        foreach (var task in State.Tasks.Values.Where(State.IsUnscheduled))
            if (VolumeMounts.Of(State.SpecOf(task), task.ServiceId, task.Slot)
                    .SelectMany(mount => CurrentCopies.Of(State, mount.Name)).ToList() is [var first, var second]
                && first.NodeId != second.NodeId && !IsMoving(first) && !IsMoving(second))
                yield return () => new VolumeCommands(scenario, second.Name).Move(scenario.HostOf(first.NodeId));
        foreach (var service in State.Services.Values)
        {
            var (spec, team) = (service.Spec, _teams[service.Namespace]);
            if (spec.Template.Placement?.Constraints is [not Specs.InZone])
                yield return () => team.Constrain(spec.Name, Specs.InZone);
            var image = Specs.GoodImageOf(spec.Name);
            if (spec.Template.Container.Image != image || service.UpdateStatus is { IsPaused: true })
                yield return () => team.Deploy(spec.Name, image);
        }
    }

    private bool IsMoving(Volume copy) =>
        State.All(StoredKinds.VolumeMoves).Values.Any(move => !move.IsFinished && move.Volumes.Contains(copy.Name));

    private void Continue() => scenario.Later(0, _longestPause, () =>
    {
        var operation = scenario.Any(_operations);
        if (operation < Operation.Deploy)
            UseVolume(operation);
        else if (operation < Operation.Drain)
            UseService(operation);
        else
            UseCluster(operation, AnyHost);
        Continue();
    });

    private void UseVolume(Operation operation)
    {
        string[] names = operation == Operation.Restore && !scenario.OneIn(4)
            ? [.. scenario.Restic.Stored.Select(snapshot => snapshot.Volume)]
            : [.. State.Volumes.Values.Select(copy => copy.Name)];
        if (names.Length == 0)
            return;
        var volume = new VolumeCommands(scenario, scenario.Any(names));
        if (!volume.IsPath)
            volume.Read();
        else if (operation is Operation.Reset or Operation.RemoveVolume or Operation.RemoveInEngines)
            return; // the folder would keep its files, and a later deployment would rightly find them
        switch (operation)
        {
            case Operation.BackUp: volume.BackUp(); break;
            case Operation.Move: volume.Move(AnyHost); break;
            case Operation.Restore: volume.Restore(scenario.OneIn(2) ? AnyHost : null); break;
            case Operation.Reset: volume.Reset(); break;
            case Operation.RemoveVolume: volume.Remove(); break;
            case Operation.RemoveStale: volume.RemoveStale(); break;
            case Operation.RemoveInEngines: volume.RemoveInEngines(); break;
            default: volume.Cancel(); break;
        }
    }

    private void UseService(Operation operation)
    {
        var (space, name) = scenario.Any(_services);
        var team = _teams[space];
        if (State.In(space).ServiceNamed(name) is not { } service)
        {
            team.Deploy(name, Specs.GoodImageOf(name));
            return;
        }
        var image = scenario.OneIn(3) ? Specs.BadImageOf(name) : Specs.GoodImageOf(name);
        switch (operation)
        {
            case Operation.Deploy or Operation.Push when Specs.Members.Contains(name):
                foreach (var member in Specs.Members)
                    team.Deploy(member, image);
                break;
            case Operation.Deploy:
            case Operation.Push when PlainSpecs.IsDatabase(name): team.Deploy(name, image); break;
            case Operation.Push:
                team.PushAndDeploy(name, image);
                if (scenario.Has(Operation.PruneImages) && scenario.OneIn(3))
                    scenario.Later(0, 2, PruneImages);
                break;
            case Operation.CleanUp: team.CleanUp(); break;
            case Operation.RollBack: team.RollBack(service); break;
            case Operation.Constrain: Constrain(team, name); break;
            case Operation.Scale:
                if (PlainSpecs.Services.Contains(name))
                    team.Scale(name, scenario.Any(PlainSpecs.ReplicaCountsOf(name)));
                break;
            case Operation.DeletePod:
                if (State.TasksOf(service.Id).Values.Where(task => !task.Status.State.IsTerminal()).ToArray() is [_, ..] pods)
                    team.DeletePod(scenario.Any(pods));
                break;
            default: StartOver(team, service.Spec); break;
        }
    }

    /// <summary>The user notices a mistake after some time.</summary>
    private void Constrain(ServiceCommands team, string name)
    {
        var constraint = scenario.Any([null, Specs.InZone, Specs.Mistyped, Specs.NotOn(AnyHost.Id)]);
        team.Constrain(name, constraint);
        if (constraint is not (null or Specs.InZone))
            scenario.Later(20, 120, () => team.Constrain(name, Specs.InZone));
    }

    /// <summary>Removes a service, may empty one of its volumes, deploys it again and backs that volume up.</summary>
    private void StartOver(ServiceCommands team, ServiceSpec spec)
    {
        team.Remove(spec.Name);
        var keepsData = PlainSpecs.Services.Contains(spec.Name) && scenario.OneIn(2);
        scenario.Later(keepsData ? 0 : 15, 20, () => team.Deploy(spec.Name, Specs.GoodImageOf(spec.Name)));
        if (keepsData || Specs.VolumesOf(spec).Where(name => !new VolumeCommands(scenario, name).IsPath).ToArray() is not [_, ..] names)
            return;
        var volume = new VolumeCommands(scenario, scenario.Any(names));
        scenario.Later(8, 15, scenario.OneIn(2) ? volume.Reset : volume.Remove);
        scenario.Later(30, 50, volume.BackUp);
    }

    private void UseCluster(Operation operation, Host host)
    {
        switch (operation)
        {
            case Operation.Drain: scenario.Nodes.DrainForSomeTime(host); break;
            case Operation.RemoveLabel: scenario.Nodes.RemoveLabelForSomeTime(host); break;
            case Operation.RemoveNode when !HasFolders(host): scenario.Nodes.Remove(host); break;
            case Operation.Rebalance: Rebalance(); break;
            case Operation.PruneImages: PruneImages(); break;
            case Operation.ChangeLoad:
                Cluster.Usage.Set(Specs.Web, Specs.LoadOf(Specs.Web) with { Cpu = scenario.Any([0, 3]) });
                break;
            case Operation.FillMemory: scenario.Faults.FillMemory(host); break;
            case Operation.Reboot: scenario.Faults.Reboot(host); break;
            default:
                foreach (var site in State.Services.Values.Where(service => service.Spec.Name == Specs.Site))
                    host.Agent?.TrySay(new ActivationRequest { Services = [site.Id] });
                break;
        }
    }

    private void Rebalance() => scenario.Api.Write("", "rebalance", manager =>
    {
        var (state, now) = (manager.State.AllNamespaces, manager.Time.GetUtcNow());
        var scope = new RebalanceScope(state.Services.Values, MaxMoves: 5, WithLocalData: false);
        return Rebalancer.Evict(Rebalancer.Plan(state, scope, now, UsageSnapshot.Empty).Moves, now);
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
        var state = manager.State.AllNamespaces;
        foreach (var host in Cluster.Hosts.Where(host => host.Agent is { HasSession: true }))
            host.Storage!.PruneImages(
                [.. ImageCatalog.NeededImages(state), .. ImageCatalog.AwaitingDeployment(state)], minAge);
        return [];
    });
}
