using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Executable.Composition;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A service that was stored without the host access of its Compose file is deployed again.</summary>
public sealed class IgnoredHostAccessKeyTests
{
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";
    private const AgentCapabilities All = AgentCapabilities.AllowsPrivileged | AgentCapabilities.AllowsDevices | AgentCapabilities.AllowsHostPid;

    [TestCase(Formats.Secrets)]
    [TestCase(Formats.Secrets, Formats.Plugins)]
    [TestCase(Formats.Secrets, Formats.DataSafety)]
    [TestCase(Formats.Secrets, Formats.Plugins, Formats.DataSafety)]
    public async Task Every_deployment_omits_the_access_with_a_warning(params int[] levels)
    {
        await using var cluster = await UpgradedAsync(levels);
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
        await using var cluster = await UpgradedAsync(Formats.Secrets, Formats.DataSafety);
        foreach (var (allowed, expected) in new[] { (AgentCapabilities.AllowsDevices, AgentCapabilities.None), (All, All), (AgentCapabilities.None, All) })
        {
            var node = cluster.State.Node(FakeNode.Id)!;
            await cluster.Host.ApplyAsync(Change.Update(node with { Description = node.Description with { Capabilities = allowed } }));
            await cluster.OkAsync(Deploy, Compose("agent", 1));
            Assert.That(AccessOf(cluster, "agent"), Is.EqualTo(expected));
        }
    }

    [TestCase(Formats.Secrets, "later")]
    [TestCase(Formats.Plugins, "agent")]
    public async Task A_service_of_a_later_version_gets_what_its_file_requests(int level, string name)
    {
        await using var cluster = await UpgradedAsync(level, Formats.DataSafety);
        await cluster.OkAsync(Deploy, Compose(name, 1, access: ""));
        await cluster.OkAsync(Deploy, Compose(name, 1));
        Assert.That(AccessOf(cluster, name), Is.EqualTo(All));
    }

    private static string Compose(string name, int version, string access = "privileged: true, pid: host, devices: [/dev/fuse]") =>
        $"services: {{ {name}: {{ image: 'agent:{version}', {access} }} }}";

    private static AgentCapabilities AccessOf(ManifestCluster cluster, string name) =>
        HostAccessSetting.RequiredBy(cluster.Service($"shop_{name}").Spec.Labels);

    /// <param name="levels">the service is stored at the first</param>
    private static async Task<ManifestCluster> UpgradedAsync(params int[] levels)
    {
        var cluster = new ManifestCluster(await (await ApiHost.StartAsync()).AsManagerAsync(isOlder: true));
        await cluster.Host.Proposer.ProposeAsync(new Transaction { Format = levels[0] }, CancellationToken.None);
        await cluster.OkAsync(Deploy, Compose("agent", 1, access: ""));
        foreach (var level in levels.Skip(1))
            await cluster.Host.Proposer.ProposeAsync(
                FormatMigration.To(level, cluster.State, new NetworkId("unused"), DateTimeOffset.UnixEpoch), CancellationToken.None);
        return cluster;
    }
}
