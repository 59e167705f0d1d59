using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class RedeploymentTests
{
    private ManifestCluster cluster = null!;

    [SetUp]
    public async Task StartAsync() => cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task Deploying_again_resumes_only_a_failed_update_and_keeps_its_canaries(
        [Values("apply -f -", "stack deploy -d -c - s")] string command, [Values] bool hasFailed)
    {
        var second = Deployment("web", "registry.test/app:2");
        await cluster.OkAsync(command, Deployment("web"));
        await cluster.OkAsync(command, second);
        var service = cluster.State.Services.Values.Single();
        await cluster.Host.ApplyAsync(Change.Update(service with
        {
            UpdateStatus = service.UpdateStatus! with { State = UpdateState.Paused, HasFailed = hasFailed, Canary = 1 },
        }));

        await cluster.OkAsync(command, second);

        var status = cluster.State.Service(service.Id)!.UpdateStatus;
        Assert.That((status?.State, status?.Canary), Is.EqualTo((hasFailed ? UpdateState.Updating : UpdateState.Paused, 1)));
    }

    [Test]
    public async Task With_OnDelete_an_update_warns_and_pods_are_deleted_one_by_one()
    {
        await cluster.ApplyAsync(Set("registry.test/app:1"));
        for (var slot = 1; slot <= 2; slot++)
            await cluster.Host.AddTaskAsync(cluster.Service("db"), slot, TaskState.Running, FakeNode.Id.Value);

        Assert.That((await cluster.RunAsync("apply -f -", Set("registry.test/app:2"))).Error, Does.Contain("swarmnet delete pod"));
        await cluster.OkAsync("delete --dry-run=server pod db-0");
        await cluster.RefusedAsync(ExitCode.NotFound, "delete pod db-2");
        Assert.That(await cluster.OkAsync("delete pod db-1"), Is.EqualTo("pod \"db-1\" deleted\n"));

        Assert.That(cluster.State.Tasks.Values.Where(task => task.Eviction is not null).Select(task => task.Slot), Is.EqualTo([2]));

        static string Set(string image) => Deployment("db", image, "replicas: 2\n  updateStrategy: { type: OnDelete }")
            .Replace("Deployment", "StatefulSet", StringComparison.Ordinal);
    }
}
