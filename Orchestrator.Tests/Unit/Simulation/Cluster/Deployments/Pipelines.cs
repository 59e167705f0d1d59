using Orchestrator.Contracts;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Sessions;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Clients that deploy, roll back and update one stack, without waiting for each other or for the outcome.</summary>
internal sealed class Pipelines(SimulatedCluster cluster, StackVersion first, MigrationModel model) : IWorkload
{
    private static readonly CancellationToken None = CancellationToken.None;

    private readonly SimulatedApi _api = new(cluster);
    private readonly int _longestPause = cluster.Random.GetItems([10, 40, 90], 1)[0];
    private readonly DatabaseCommands _database = new(cluster, model);
    private readonly List<StackVersion> _deployed = [];
    private StackVersion _last = first;
    private int _lastNumber;
    private bool _hasGoneBack;
    private StackVersion? _final;

    /// <summary>The test sends the commands and injects the faults.</summary>
    public bool IsScripted { get; set; }

    private StateSnapshot State => cluster.Rules.State.In("");

    public void Begin()
    {
        if (!IsScripted && OneIn(4))
            cluster.World.Faults.Begin();
        else
            cluster.World.Heal();
        var now = cluster.Hosts[0].Clock.Steady;
        cluster.Load(
        [
            new Core.Model.Cluster { Id = new ClusterId("simulated"), CaKey = "key" },
            new Secret { Id = new(Password), Name = Password, Data = "first"u8.ToArray() },
            .. cluster.Hosts.Select(host => NodeChanges.Joined(host.Id, NodeRole.Worker, new() { Hostname = host.Id.Value }, now)),
        ]);
        if (!IsScripted)
            Continue();
    }

    /// <summary>Whatever has happened, one deployment of a working version succeeds.</summary>
    public bool HaveSaidAll()
    {
        _final ??= _last with { Number = ++_lastNumber, MigrationNumber = null, Broken = null };
        var newest = new StackRevisions(State, Stack).Newest;
        if (newest?.Services.All(one => one.Spec.Template.Container.Image == _final.ImageOf(one.Spec.Name)) == true)
            return newest.Deployment!.State == DeploymentState.Succeeded;
        if (!_api.IsWaiting)
            Deploy(_final);
        return false;
    }

    private bool OneIn(int count) => cluster.Random.Next(count) == 0;

    private T Any<T>(params T[] choices) => choices[cluster.Random.Next(choices.Length)];

    private void Continue() => cluster.After(TimeSpan.FromMilliseconds(cluster.Random.Next(_longestPause * 1000)), () =>
    {
        if (cluster.IsHealed)
            return;
        if (OneIn(2))
            _database.BackUp();
        if (OneIn(12))
            cluster.Mishaps.MoveLeadership();
        if (OneIn(12))
            cluster.Mishaps.KillFor(Any([.. cluster.Hosts]), TimeSpan.FromSeconds(3));
        // The command after a rollback or a restore decides most about the migration.
        var choice = _hasGoneBack && OneIn(2) ? cluster.Random.Next(10, 21) : cluster.Random.Next(32);
        _hasGoneBack = choice >= 24;
        switch (choice)
        {
            case < 10: Deploy(NextVersion()); break;
            case < 16: Deploy(Edited(), builds: OneIn(4)); break;
            case 16: Deploy(Any([_last, .. _deployed])); break;
            case < 19: Rotate(); break;
            case < 21: CallWebhook(); break;
            case < 24: UpdateDirectly(); break;
            case < 28: RollBack(); break;
            case < 31: _database.Restore(); break;
            default: _database.Reset(); break;
        }
        Continue();
    });

    private StackVersion NextVersion()
    {
        var site = OneIn(4) ? Any([.. Sites]) : _last.Site;
        return _last with
        {
            Number = ++_lastNumber, MigrationNumber = OneIn(5) ? _last.MigrationNumber ?? _last.Number : null,
            Site = site, Port = Any(_last.Port, 8000, 9000), Path = Any(_last.Path, "", "/api"),
            HasAllowList = !OneIn(3), HasCache = OneIn(2), OnFailure = Any(FailureAction.Pause, FailureAction.Rollback),
            Broken = OneIn(3) ? Any(site, site, Worker, Migration) : null, Fault = Any(Images.Fails, Images.Missing),
        };
    }

    /// <summary>The same source, perhaps with another setting, project file or allow-list.</summary>
    private StackVersion Edited() => cluster.Random.Next(4) switch
    {
        0 => _last with { Setting = cluster.Random.Next(3) },
        1 when _last.MountsFiles => _last with { Files = cluster.Random.Next(3) },
        2 when OneIn(2) => _last with { HasAllowList = !_last.HasAllowList },
        _ => _last,
    };

    /// <summary>As <c>stack deploy --prune</c> and its route do.</summary>
    public void Deploy(StackVersion version, bool builds = true)
    {
        _deployed.Add(_last = version);
        var keepsImages = version.IsBuilt && !builds;
        _api.Send("", $"stack deploy {(keepsImages ? "without a build " : "")}{version}", async manager =>
        {
            if (manager.State.NetworkNamed(Network) is null)
                await NetworkWrites.CreateAsync(manager, new NetworkSpec { Name = Network }, None);
            var state = manager.State;
            var specs = version.Specs(state.SecretNamed(Password)!.Id).Select(spec => keepsImages ? WithDeployedImage(state, spec) : spec).ToList();
            var command = new Command.Deploy(specs.Single(spec => spec.Name == Migration), version.Site, version.Files, keepsImages);
            var revision = new StackRevision
            {
                Stack = Stack,
                BuiltImages = version.IsBuilt && builds ? [.. specs.Where(spec => spec.Name != Database).Select(spec => version.ImageOf(spec.Name))] : [],
            };
            ProjectFiles[] files = version.MountsFiles ? [new(ProjectFolder, "sql", $"content:{version.Files}")] : [];
            var storing = StoreAsync(model.Commands.Marking(manager, () => command), specs, revision, files);
            if (storing.IsCompletedSuccessfully && state.Index == State.Index) // it has proposed nothing
                model.AcceptedUnchanged(command, state);
            await storing;
        });
    }

    private static ServiceSpec WithDeployedImage(StateSnapshot state, ServiceSpec spec)
    {
        var images = DeploymentMapper.ImagesOf(state, Stack).Select(one => one.Image).Where(one => one.Service != Database).ToList();
        var kept = images.Find(one => one.Service == spec.Name) ?? images.FirstOrDefault() ?? throw ApiException.Bad("nothing was built");
        return spec.Name == Database ? spec : With(spec, container => container with { Image = kept.Image });
    }

    private static async Task StoreAsync(ManagerContext manager, List<ServiceSpec> specs, StackRevision revision, ProjectFiles[] files)
    {
        var commit = new DeploymentCommit(manager, Stack, [""]) { Files = files };
        var pruned = manager.State.Services.Values.Select(one => one.Spec.Name).Except(specs.Select(spec => spec.Name));
        List<DeploymentWrite> writes =
        [
            .. specs.Select(spec => new DeploymentWrite(spec.Name, scratch => WriteAsync(scratch, spec))),
            .. pruned.Select(name => new DeploymentWrite(name, scratch => ServiceWrites.RemoveAsync(scratch, name, None))
            {
                Phase = DeploymentPhases.Prune, RemovedKind = StackChangeDto.Service,
            }),
        ];
        var search = new WriteOrder(commit.DryRun, writes) { MayTakeOverRoutes = true };
        if (await search.FindAsync(None) is null)
            throw search.Rejections.Values.First();
        await commit.TryStoreAsync(search, new Batch(writes, revision, specs), specs.ToLookup(_ => "", spec => spec.Name), None);
    }

    private sealed record Batch(IReadOnlyList<DeploymentWrite> Writes, StackRevision Revision, List<ServiceSpec> Specs) : IStackWrites
    {
        public IEnumerable<string> StackNamespaces => [""];

        public ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections) =>
            Specs.ToLookup(_ => "", spec => spec.Name);
    }

    private static Task WriteAsync(ManagerContext manager, ServiceSpec spec)
    {
        if (manager.State.ServiceNamed(spec.Name) is not { } old)
            return ServiceWrites.CreateAsync(manager, spec, "", None);
        spec = spec with { Template = spec.Template with { ForceUpdate = old.Spec.Template.ForceUpdate } };
        return Inputs.Of(old.Spec) == Inputs.Of(spec) && old.Spec.Labels.SequenceEqual(spec.Labels) && old.Spec.Mode.Replicas == spec.Mode.Replicas
            ? Task.CompletedTask
            : ServiceWrites.UpdateAsync(manager, new(spec.Name, old.Meta.Version), spec, _ => "", None, isDeployment: true);
    }

    private void RollBack() => _api.Send("", "stack rollback", manager =>
    {
        StackRevision? target = null;
        return RollbackOrder.SubmitAsync(model.Commands.Marking(manager, () => new Command.RollBack(target!)), Stack, state =>
        {
            var history = new StackRevisions(state, Stack);
            return target = history.All.FirstOrDefault(one => one.Number == history.DefaultRollbackTarget) ?? throw ApiException.Bad("no earlier revision");
        }, tags: null, None);
    });

    private void UpdateDirectly() =>
        UpdateDirectly(Any(Worker, _last.Site), $"{Any(Images.Good, Images.Good, Images.Fails)}:direct{cluster.Time.Now}");

    public void UpdateDirectly(string name, string image) =>
        _api.Send("", $"service update --image {image} {name}", manager => manager.State.ServiceNamed(name) is { } old
            ? ServiceWrites.UpdateAsync(
                model.Commands.Marking(manager, () => new Command.UpdateDirectly()), new(name, old.Meta.Version),
                With(old.Spec, container => container with { Image = image }), _ => "", None)
            : Task.CompletedTask);

    private void Rotate()
    {
        var data = BitConverter.GetBytes(cluster.Time.Now);
        _api.Send("", "secret update", manager => FileVersionWrites.AddAsync(
            model.Commands.Marking(manager, () => new Command.Rotate()), FileKind.Secret, Password, old => old with { Data = data },
            deferred: [], None));
    }

    /// <summary>The site's nodes never pull, so the manager needs no registry.</summary>
    private void CallWebhook()
    {
        var (site, tag) = (_last.Site, Any($"hook{cluster.Time.Now}", $"hook{cluster.Time.Now}", $"{Any([_last, .. _deployed]).Number}", Images.Fails));
        _api.Send("", $"deploy webhook of {site}, tag {tag}", manager => manager.State.ServiceNamed(site) is { } service
            ? new ImageUpdate(model.Commands.Marking(manager, () => new Command.Webhook(site)), registries: null!)
                .RunAsync(new() { Id = new("hook"), ServiceId = service.Id }, tag, image: "", None)
            : Task.CompletedTask);
    }
}
