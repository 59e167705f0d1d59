using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class VolumeRemovalWarningTests
{
    [TestCase(true, "", true)]
    [TestCase(true, "--node a ", false)]
    [TestCase(false, "", false)]
    public async Task After_a_cluster_restore_an_unconnected_node_may_keep_a_copy(bool isRestored, string flags, bool warns)
    {
        var source = new VolumeCluster();
        source.Remove(source.CreateOnA("db", VolumeCluster.Named("data")));
        source.Set(NodeState.Down, "a", "b");
        if (isRestored)
            source.Plane.ChangeNode("b", PendingReports.Awaited);
        await using var cluster = await ManifestCluster.StartAsync();
        foreach (var row in new IStoreObject[] { source.State.Nodes["a"], source.State.Nodes["b"], source.State.Volumes.Values.Single() })
            await cluster.Host.ApplyAsync(Change.Create(row.WithMeta(new())));

        var outcome = await cluster.RunAsync($"volume rm {flags}data");

        Assert.That(outcome.Out, Is.EqualTo("data\n"), outcome.Error);
        Assert.That(outcome.Error, warns ? Does.Contain("node b has not connected") : Does.Not.Contain("node b"));
    }
}
