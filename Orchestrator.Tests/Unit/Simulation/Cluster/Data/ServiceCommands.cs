using Orchestrator.Control.Images;
using Orchestrator.Control.Store;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>What a team does with its services, and with their images, secrets, configs and networks.</summary>
/// <param name="space">as stored</param>
internal sealed class ServiceCommands(DataScenario scenario, string space)
{
    private static readonly CancellationToken None = CancellationToken.None;

    private int _lastName;

    private StateSnapshot State => scenario.State.In(space);

    /// <summary>Deploys a service with a new secret, config and network. The previous ones become unused.</summary>
    public void Deploy(string name, string image) => scenario.Api.Send(space, $"deploy {name} {image}", async manager =>
    {
        var fresh = $"{name}{++_lastName}";
        var secret = await CreateFileAsync(manager, FileKind.Secret, fresh);
        var config = await CreateFileAsync(manager, FileKind.Config, fresh);
        await NetworkWrites.CreateAsync(manager, new NetworkSpec { Name = fresh }, None);
        var old = manager.State.ServiceNamed(name);
        var spec = old?.Spec ?? Specs.New(name, scenario);
        var container = spec.Template.Container with { Image = image, Secrets = [secret], Configs = [config] };
        spec = spec with
        {
            Template = spec.Template with { Container = container, Networks = [new() { Network = fresh }] },
        };
        if (scenario.Has(Operation.UsePullSecrets) && !PlainSpecs.Services.Contains(name))
        {
            var login = await CreateFileAsync(manager, FileKind.Secret, $"pull-{fresh}");
            spec = spec with { Labels = spec.Labels.SetItem(WorkloadLabels.PullSecrets, login.Name) };
        }
        ExaminePaths(manager, spec);
        if (old is null && name is Specs.Proxy or PlainSpecs.Files)
            await BindProjectPathAsync(manager, spec with { Namespace = space });
        if (old is null)
            await ServiceWrites.CreateAsync(manager, spec, "", None);
        else
            await ServiceWrites.UpdateAsync(manager, new(name, old.Meta.Version), spec, _ => "", None);
    });

    /// <summary>Pushes a new version of the image to one node, and deploys it by its tag.</summary>
    public void PushAndDeploy(string name, string kind) => scenario.Api.Write(space, $"image push {kind}", manager =>
    {
        var (tag, host) = ($"{kind}-pushed:1", scenario.Any(scenario.Cluster.Hosts));
        var digest = PushedReference.DigestOf(BitConverter.GetBytes(scenario.Cluster.Random.NextInt64()));
        if (host.Agent is null || !PushedReference.TryParse($"{tag}@{digest}", out var image))
            return [];
        host.Storage!.Import(ImageCatalog.ImportRequest(manager.State, image, scenario.Now.ToUnixTimeMilliseconds()));
        scenario.Cluster.After(TimeSpan.FromSeconds(2), () => Deploy(name, tag));
        return [];
    });

    /// <param name="constraint">null for none</param>
    public void Constrain(string name, string? constraint) =>
        scenario.Api.Send(space, $"service update --constraint {constraint} {name}", manager =>
        {
            if (manager.State.ServiceNamed(name) is not { } old)
                return Task.CompletedTask;
            var placement = new Placement { Constraints = constraint is null ? [] : [constraint] };
            var spec = old.Spec with { Template = old.Spec.Template with { Placement = placement } };
            return ServiceWrites.UpdateAsync(manager, new(name, old.Meta.Version), spec, _ => "", None);
        });

    public void Scale(string name, ulong replicas) => scenario.Api.Send(space, $"service scale {name}={replicas}", manager =>
        manager.State.ServiceNamed(name) is { Spec.Mode.IsGlobal: false } old
            ? ServiceWrites.UpdateAsync(
                manager, new(name, old.Meta.Version), old.Spec with { Mode = new() { Replicas = replicas } }, _ => "", None)
            : Task.CompletedTask);

    public void DeletePod(ServiceTask pod) => scenario.Api.Send(space, $"delete pod {pod.Id}", manager =>
    {
        scenario.Availability.Deleting(pod.Id);
        return TaskWrites.ReplaceAsync(manager, pod.Key, None);
    });

    public void RollBack(Service service) => scenario.Api.Send(space, $"service rollback {service.Spec.Name}",
        manager => ServiceWrites.RollBackAsync(manager, new(service.Key, service.Meta.Version), null, None));

    public void Remove(string name) =>
        scenario.Api.Send(space, $"service rm {name}", manager => ServiceWrites.RemoveAsync(manager, name, None));

    public void CreateRepositorySecret() => scenario.Api.Send(
        space, "secret create", manager => CreateFileAsync(manager, FileKind.Secret, Specs.RepositorySecret));

    /// <summary>Tries to remove everything, and relies on the refusals.</summary>
    public void CleanUp()
    {
        var kind = scenario.Any([FileKind.Secret, FileKind.Config]);
        foreach (var file in kind.All(State))
            scenario.Api.Send(space, $"{kind.Name} rm {file.Name}",
                manager => SecretOrConfigWrites.RemoveAsync(manager, kind, file.Name, retains: false, None));
        scenario.Api.Send(space, "network prune", manager => NetworkWrites.PruneAsync(manager, _ => true, None));
    }

    /// <summary>Gives the request the responses of the connected nodes, because simulated managers have no streams.</summary>
    private void ExaminePaths(ManagerContext manager, ServiceSpec spec)
    {
        var hosts = scenario.Cluster.Hosts
            .Where(host => host.Agent is { HasSession: true } && manager.State.Node(host.Id) is { IsReady: true });
        foreach (var mount in spec.Template.Container.Mounts.Where(mount => mount.Type == MountType.Bind))
            manager.PathSearch.Known[mount.Source] =
                new(hosts.ToDictionary(host => host.Id, host => host.Storage!.Examine(mount.Source)));
    }

    private Task<IReadOnlyList<string>> BindProjectPathAsync(ManagerContext manager, ServiceSpec spec) =>
        manager.CommitAsync(state =>
        {
            var binder = new ProjectBinder(state, state.Node(scenario.Cluster.Hosts[0].Id)!, new Dictionary<string, PathFacts>(), scenario.Now);
            var mount = spec.Template.Container.Mounts.Single();
            var path = new HostPath { Source = mount.Source, Name = $"./{Path.GetFileName(mount.Source)}", IsWritable = !mount.ReadOnly };
            return binder.Bind(spec.Namespace, [new(spec, [path])]);
        }, None);

    private static async Task<FileReference> CreateFileAsync(ManagerContext manager, FileKind kind, string name)
    {
        var file = kind.New(new FileId(manager.Ids.Next()), name) with { Data = "content"u8.ToArray() };
        await SecretOrConfigWrites.CreateAsync(manager, kind, file, None);
        return new FileReference { Id = file.Id, Name = name, Target = $"/{kind.Name}" };
    }
}
