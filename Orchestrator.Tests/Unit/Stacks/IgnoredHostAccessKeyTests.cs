using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A service that was stored without the host access of its Compose file is deployed again.</summary>
public sealed class IgnoredHostAccessKeyTests
{
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";
    private const AgentCapabilities All = AgentCapabilities.AllowsPrivileged | AgentCapabilities.AllowsDevices | AgentCapabilities.AllowsHostPid;

    [TestCase(OlderState.OfVersion02)]
    [TestCase(OlderState.OfVersion03)]
    public async Task Every_deployment_omits_the_access_with_a_warning(int format)
    {
        await using var cluster = await UpgradedAsync(format, wasUpgradedBefore: format > OlderState.OfVersion02);
        await cluster.OkAsync("stack diff --resolve-image never -c - shop", Compose("agent", 1));
        for (var version = 1; version <= 3; version++)
        {
            var outcome = await cluster.RunAsync(Deploy, Compose("agent", version));
            Assert.That(outcome.Error, Does.Contain("shop_agent is deployed without privileged, devices, pid"));
            Assert.That((cluster.Service("shop_agent").Revision, AccessOf(cluster, "agent")), Is.EqualTo((version, AgentCapabilities.None)));
        }
    }

    [Test]
    public async Task The_access_is_granted_once_a_node_allows_all_of_it_and_is_then_kept()
    {
        await using var cluster = await UpgradedAsync(OlderState.OfVersion02);
        foreach (var (allowed, expected) in new[] { (AgentCapabilities.AllowsDevices, AgentCapabilities.None), (All, All), (AgentCapabilities.None, All) })
        {
            var node = cluster.State.Node(FakeNode.Id)!;
            await cluster.Host.ApplyAsync(Change.Update(node with { Description = node.Description with { Capabilities = allowed } }));
            await cluster.OkAsync(Deploy, Compose("agent", 1));
            Assert.That(AccessOf(cluster, "agent"), Is.EqualTo(expected));
        }
    }

    [TestCase(OlderState.OfVersion02, "later")]
    [TestCase(OlderState.OfVersion03, "agent")]
    public async Task A_service_of_a_later_version_gets_what_its_file_requests(int format, string name)
    {
        await using var cluster = await UpgradedAsync(format);
        await cluster.OkAsync(Deploy, Compose(name, 1, access: ""));
        await cluster.OkAsync(Deploy, Compose(name, 1));
        Assert.That(AccessOf(cluster, name), Is.EqualTo(All));
    }

    private static string Compose(string name, int version, string access = "privileged: true, pid: host, devices: [/dev/fuse]") =>
        $"services: {{ {name}: {{ image: 'agent:{version}', {access} }} }}";

    private static AgentCapabilities AccessOf(ManifestCluster cluster, string name) =>
        HostAccessSetting.RequiredBy(cluster.Service($"shop_{name}").Spec.Labels);

    /// <param name="wasUpgradedBefore">from version 0.2, which has set the cluster's volume failover label</param>
    private static async Task<ManifestCluster> UpgradedAsync(int format, bool wasUpgradedBefore = false)
    {
        var cluster = await ManifestCluster.StartAsync();
        await cluster.OkAsync(Deploy, Compose("agent", 1, access: ""));
        if (wasUpgradedBefore)
            await cluster.OkAsync("update --volume-failover=true");
        await cluster.Host.Proposer.ProposeAsync(OlderState.MigrationFrom(format, cluster.State, DateTimeOffset.UnixEpoch), CancellationToken.None);
        return cluster;
    }
}
