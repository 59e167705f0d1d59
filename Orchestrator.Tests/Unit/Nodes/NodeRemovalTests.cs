using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Nodes;

internal sealed class NodeRemovalTests
{
    private CommandCluster _shop = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        await _shop.DeployAsync("db: volumes: ['data:/data', './conf:/conf:ro']");
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task The_command_warns_once_and_the_task_waits_for_its_data()
    {
        _shop.Cluster.Set(NodeState.Down, "b");
        var lines = (await _shop.SucceedAsync("node rm b")).TrimEnd().Split('\n');
        Assert.That(lines, Has.Length.EqualTo(2));
        Assert.That(lines[0], Does.Contain("volume shop_data stays on node b. shop_db.1 will wait until the host joins again"));
        Assert.That(lines[1], Does.Contain("path /srv/shop/conf is on node b"));
        Assert.That((_shop.NodesOf("db"), _shop.Cluster.Copies.Count(copy => copy == "shop_data b")), Is.EqualTo(("", 1)));
    }

    [Test]
    public async Task The_warnings_precede_the_removal()
    {
        var refused = await _shop.RunAsync("node rm b");
        Assert.That(refused.Error, Does.StartWith("Warning: volume shop_data stays").And.Contain("is not down"));
    }

    [Test]
    public async Task A_caller_of_the_API_gets_the_warnings()
    {
        using var response = await _shop.Host.Client.DeleteAsync(new Uri($"{_shop.Host.Address}/nodes/b?force=1"));
        Assert.That(response.IsSuccessStatusCode);
        Assert.That(response.Headers.GetValues("X-Swarmnet-Warning").First(), Does.StartWith("volume shop_data stays on node b"));
    }

    [Test]
    public void Only_current_copies_that_the_caller_may_read_are_listed()
    {
        Assert.That(VolumesFor(Caller.Local), Is.EqualTo(["shop_data"]));
        Assert.That(VolumesFor(new Caller("ann", [new Grant(AccessRole.Admin, "blue")])), Is.Empty);
        _shop.Cluster.Plane.Apply(Change.Update(_shop.Cluster.State.Volumes.Values.Single(copy => copy.HostPath is null) with { IsStale = true }));
        Assert.That(VolumesFor(Caller.Local), Is.Empty);

        IReadOnlyList<string> VolumesFor(Caller caller) => NodeRemoval.Check(_shop.Cluster.State, _shop.Cluster.State.Nodes["b"], caller).Volumes;
    }
}
