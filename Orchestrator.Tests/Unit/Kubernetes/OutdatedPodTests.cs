using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Kubernetes;

public sealed class OutdatedPodTests
{
    [Test]
    public async Task Pods_that_await_their_deletion_are_not_up_to_date()
    {
        await using var cluster = await ManifestCluster.StartAsync();
        for (var slot = 1; slot <= 2; slot++)
        {
            await cluster.ApplyAsync(
                Deployment("db", $"registry.test/app:{slot}", "replicas: 2\n  updateStrategy: { type: OnDelete }")
                    .Replace("Deployment", "StatefulSet", StringComparison.Ordinal));
            await cluster.Host.AddTaskAsync(cluster.Service("db"), slot, TaskState.Running, FakeNode.Id.Value);
        }
        await cluster.Host.ApplyAsync(Change.Update(cluster.Service("db") with { UpdateStatus = null }));

        Assert.That(await cluster.OkAsync("get statefulset db -o json"), Does.Contain("\"updatedReplicas\": 1"));
        Assert.That(
            await cluster.RefusedAsync(ExitCode.NotConverged, "rollout status statefulset/db"),
            Does.Contain("1 pod").And.Contain("swarmnet rollout restart statefulset.apps/db"));
    }
}
