using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api;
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

    /// <summary>Some versions are deployed to another namespace, and their images are promoted from there.</summary>
    public bool HasStaging { get; set; }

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
        return HasSucceeded(_final) && (!HasStaging || HasSucceeded(ForStaging(_final)));
    }

    private static StackVersion ForStaging(StackVersion version) => version with
    {
        IsStaging = true, HasDomain = false, HasAllowList = false, HasCache = false, MountsFiles = false,
    };

    /// <summary>Deploys the version, unless the newest revision has it.</summary>
    private bool HasSucceeded(StackVersion version)
    {
        var newest = new StackRevisions(cluster.Rules.State.In(version.IsStaging ? Staging : ""), Stack).Newest;
        if (newest?.Services.All(one => one.Spec.Template.Container.Image == version.ImageOf(one.Spec.Name)) == true)
            return newest.Deployment!.State == DeploymentState.Succeeded;
        if (!_api.IsWaiting)
            Deploy(version);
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
            case < 16 when HasStaging && OneIn(2): StageOrPromote(); break;
            case < 10: DeployAllOrSome(NextVersion()); break;
            case < 16: DeployAllOrSome(Edited(), builds: OneIn(4)); break;
            case 16: DeployAllOrSome(Any([_last, .. _deployed])); break;
            case < 19: Rotate(); break;
            case < 21: CallWebhook(); break;
            case < 24 when OneIn(3): Restrict(); break;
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

    /// <summary>Alternates between a new version in staging and one or more promotions from there.</summary>
    private void StageOrPromote()
    {
        if (cluster.Rules.State.In(Staging).Services.IsEmpty || OneIn(3))
            Deploy(ForStaging(NextVersion()));
        else
            DeployAllOrSome(Edited(), builds: false, promotes: true);
    }

    /// <summary>One deployment in four names services. The first one creates the whole stack.</summary>
    private void DeployAllOrSome(StackVersion version, bool builds = true, bool promotes = false)
    {
        string[] names = [version.Site, version.Site, Worker, .. version.Specs().Select(spec => spec.Name)];
        var isWhole = State.ServiceNamed(Database) is null || !OneIn(4);
        string[]? only = isWhole ? null : [.. cluster.Random.GetItems(names, Any(1, 1, 2)).Distinct()];
        Deploy(version, builds, only, promotes);
    }

    /// <summary>As <c>stack deploy --prune STACK</c> does, or <c>stack deploy STACK SERVICE...</c>.</summary>
    /// <param name="promotes">adds <c>--images-from</c></param>
    public void Deploy(StackVersion version, bool builds = true, string[]? only = null, bool promotes = false)
    {
        if (!version.IsStaging)
            _deployed.Add(_last = version);
        var command = new Command.Deploy(
            [.. version.Specs()], version.Site, version.Files, OmitsBuild: version.IsBuilt && !builds, only);
        var flag = promotes ? $"--images-from {Staging}/{Stack} " : command.OmitsBuild ? "without a build " : "";
        _api.Send("", $"stack deploy {string.Join(' ', only ?? ["--prune"])} {flag}{version}", manager =>
            version.IsStaging
                ? SimulatedPlanner.DeployAsync(manager, DesiredStacks.Of(version, command), beginsAttempt: () => { })
                : SubmitAsync(
                    manager, version, () => command with { Source = promotes ? manager.State.In(Staging) : null }));
    }

    /// <param name="describe">called in each attempt</param>
    private async Task SubmitAsync(ManagerContext manager, StackVersion version, Func<Command.Deploy> describe)
    {
        StateSnapshot? unchanged = null; // the state of the last attempt, until it proposes
        var marking = model.Commands.Marking(manager, () =>
        {
            unchanged = null;
            return describe();
        });
        var document = DesiredStacks.Of(version, describe());
        await SimulatedPlanner.DeployAsync(marking, document, beginsAttempt: () => unchanged = manager.State);
        if (unchanged?.Index == State.Index)
            model.AcceptedUnchanged(describe(), unchanged);
    }

    private void RollBack()
    {
        var retained = new StackRevisions(State, Stack).All;
        ulong? to = retained.Count > 0 && OneIn(3) ? Any([.. retained]).Number : null;
        _api.Send("", to is null ? "stack rollback" : $"stack rollback --to {to}", manager =>
        {
            StackRevision? target = null;
            var marking = model.Commands.Marking(manager, () => new Command.RollBack(target!, to is not null));
            return RollbackOrder.RunAsync(new(marking, Stack, IsSubmission: true), state =>
            {
                var history = new StackRevisions(state, Stack);
                return target = history.All.FirstOrDefault(one => one.Number == (to ?? history.DefaultRollbackTarget))
                    ?? throw ApiException.Bad("no such revision");
            }, None);
        });
    }

    private void UpdateDirectly() =>
        UpdateDirectly(Any(Worker, _last.Site), $"{Any(Images.Good, Images.Good, Images.Fails)}:direct{cluster.Time.Now}");

    public void UpdateDirectly(string name, string image) =>
        UpdateDirectly(name, $"--image {image}", spec => With(spec, container => container with { Image = image }));

    private void Restrict() => UpdateDirectly(_last.Site, "--domain-allow-ip", spec => spec with
    {
        Labels = spec.Labels.SetItem(GatewayOptions.AllowedClients.Label, KeptRuleChecker.ManualList),
    });

    private void UpdateDirectly(string name, string flags, Func<ServiceSpec, ServiceSpec> change) =>
        _api.Send("", $"service update {flags} {name}", manager => manager.State.ServiceNamed(name) is { } old
            ? ServiceWrites.UpdateAsync(
                model.Commands.Marking(manager, () => new Command.UpdateDirectly()), new(name, old.Meta.Version),
                change(old.Spec), _ => "", None)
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
