using Orchestrator.Contracts;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Sessions;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Clients that deploy, roll back and update one stack, without waiting for each other or for the outcome.</summary>
internal sealed class Pipelines(SimulatedCluster cluster) : IWorkload
{
    private static readonly CancellationToken None = CancellationToken.None;

    private readonly SimulatedApi _api = new(cluster);
    private readonly int _longestPause = cluster.Random.GetItems([10, 40, 90], 1)[0];
    private StackVersion _last = new(0) { IsMigrationJob = cluster.Random.Next(2) == 0 };
    private StackVersion? _final;

    private StateSnapshot State => cluster.Rules.State.In("");

    public void Begin()
    {
        if (OneIn(4))
            cluster.World.Faults.Begin();
        else
            cluster.World.Heal();
        var now = cluster.Hosts[0].Clock.Steady;
        cluster.Load(
        [
            new Core.Model.Cluster { Id = new ClusterId("simulated"), CaKey = "key" },
            .. cluster.Hosts.Select(host => NodeChanges.Joined(host.Id, NodeRole.Worker, new() { Hostname = host.Id.Value }, now)),
        ]);
        Continue();
    }

    /// <summary>Whatever has happened, one deployment of a working version succeeds.</summary>
    public bool HaveSaidAll()
    {
        _final ??= _last with { Number = _last.Number + 1, Broken = null };
        var newest = new StackRevisions(State, Stack).Newest;
        if (newest?.Services.All(one => one.Spec.Template.Container.Image.EndsWith($":{_final.Number}", StringComparison.Ordinal)) == true)
            return newest.Deployment!.State == DeploymentState.Succeeded;
        Deploy(_final);
        return false;
    }

    private bool OneIn(int count) => cluster.Random.Next(count) == 0;

    private T Any<T>(params T[] choices) => choices[cluster.Random.Next(choices.Length)];

    private void Continue() => cluster.After(TimeSpan.FromMilliseconds(cluster.Random.Next(_longestPause * 1000)), () =>
    {
        if (cluster.IsHealed)
            return;
        switch (cluster.Random.Next(12))
        {
            case < 6: Deploy(_last = NextVersion()); break;
            case 6: Deploy(_last); break;
            case 7 or 8: RollBack(); break;
            case 9: UpdateDirectly(); break;
            case 10: cluster.Mishaps.MoveLeadership(); break;
            default: cluster.Mishaps.KillFor(Any([.. cluster.Hosts]), TimeSpan.FromSeconds(3)); break;
        }
        Continue();
    });

    private StackVersion NextVersion()
    {
        var site = OneIn(4) ? Any("shop_web", "shop_site") : _last.Site;
        return _last with
        {
            Number = _last.Number + 1, Site = site, Port = Any(_last.Port, 8000, 9000), Path = Any(_last.Path, "", "/api"),
            HasAllowList = !OneIn(3), HasCache = OneIn(2), OnFailure = Any(FailureAction.Pause, FailureAction.Rollback),
            Broken = OneIn(3) ? Any(site, site, Worker, Migration) : null, Fault = Any(Images.Fails, Images.Missing),
        };
    }

    /// <summary>As <c>stack deploy --prune</c> and its route do.</summary>
    private void Deploy(StackVersion version) => _api.Send("", $"stack deploy {version}", async manager =>
    {
        if (manager.State.NetworkNamed(Network) is null)
            await NetworkWrites.CreateAsync(manager, new NetworkSpec { Name = Network }, None);
        var specs = version.Specs().ToList();
        var commit = new DeploymentCommit(manager, Stack, [""]);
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
        await commit.TryStoreAsync(search, writes, specs.ToLookup(_ => "", spec => spec.Name), new() { Stack = Stack }, None);
    });

    private static Task WriteAsync(ManagerContext manager, ServiceSpec spec)
    {
        if (manager.State.ServiceNamed(spec.Name) is not { } old)
            return ServiceWrites.CreateAsync(manager, spec, "", None);
        return old.Spec.Template.Container.Image == spec.Template.Container.Image && old.Spec.Labels.SequenceEqual(spec.Labels)
            ? Task.CompletedTask
            : ServiceWrites.UpdateAsync(manager, new(spec.Name, old.Meta.Version), spec, _ => "", None, isDeployment: true);
    }

    private void RollBack() => _api.Send("", "stack rollback", manager => RollbackOrder.SubmitAsync(manager, Stack, state =>
    {
        var history = new StackRevisions(state, Stack);
        return history.All.FirstOrDefault(one => one.Number == history.DefaultRollbackTarget) ?? throw ApiException.Bad("no earlier revision");
    }, tags: null, None));

    private void UpdateDirectly()
    {
        var (name, image) = (Any(Worker, _last.Site), $"{Any(Images.Good, Images.Good, Images.Fails)}:direct{cluster.Time.Now}");
        _api.Send("", $"service update --image {image} {name}", manager =>
        {
            if (manager.State.ServiceNamed(name) is not { Spec: var spec } old)
                return Task.CompletedTask;
            spec = spec with { Template = spec.Template with { Container = spec.Template.Container with { Image = image } } };
            return ServiceWrites.UpdateAsync(manager, new(name, old.Meta.Version), spec, _ => "", None);
        });
    }
}
