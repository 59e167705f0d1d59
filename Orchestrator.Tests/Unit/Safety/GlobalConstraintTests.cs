using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

/// <summary>A command gives a global service a spec that no node can run.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class GlobalConstraintTests
{
    private const string Update = "service update -d --no-resolve-image";
    private const string Pause = $"{Update} --constraint-add node.labels.on==yes";
    private const string Stops = "so all its tasks stop";

    private CommandCluster _shop = null!;

    private Service Edge => _shop.Cluster.State.Services.Values.Single();

    private int Running => _shop.Cluster.NodesOf(Edge.Id).Length;

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("", "")]
    [TestCase("--update-canary 1", "")]
    [TestCase("--max-unavailable 1", "--update-failure-action continue")]
    [TestCase("--max-unavailable 0", "--update-failure-action continue")]
    [TestCase("--update-failure-action rollback", "--update-failure-action continue")]
    public async Task An_unmet_constraint_stops_the_service_with_a_warning(string created, string updated)
    {
        await CreateAsync(created);
        Assert.That(await _shop.SucceedAsync($"{Pause} {updated} edge"), Does.Contain(Stops));
        Assert.That((Running, Edge.UpdateStatus!.State), Is.EqualTo((0, UpdateState.Completed)));
        Assert.That(await _shop.SucceedAsync("service rollback -d edge"), Does.Not.Contain(Stops));
        Assert.That(Running, Is.EqualTo(3));
        Assert.That(await _shop.SucceedAsync("service rollback -d edge"), Does.Contain(Stops));
        Assert.That(Running, Is.Zero);
    }

    [Test]
    public async Task A_budget_or_a_rollback_refuses_the_update(
        [Values("--max-unavailable 1", "--update-failure-action rollback")] string created,
        [Values("", "--dry-run")] string updated)
    {
        await CreateAsync(created);
        var outcome = await _shop.RunAsync($"{Pause} {updated} edge");
        Assert.That(outcome.ExitCode, Is.Not.Zero);
        Assert.That(outcome.Error, Does.Contain("node.labels.on==yes").And.Contain("--update-failure-action continue"));
        Assert.That((Running, Edge.Revision), Is.EqualTo((3, 1)));
    }

    [Test]
    public async Task A_stopped_service_with_a_budget_can_be_updated()
    {
        await CreateAsync("--max-unavailable 1 --constraint node.labels.on==yes");
        Assert.That(await _shop.SucceedAsync($"{Update} --env-add A=1 edge"), Is.Empty);
    }

    [Test]
    public async Task A_deployment_stops_the_service_with_a_warning()
    {
        await _shop.DeployAsync("edge: deploy: {mode: global}");
        var said = await _shop.DeployAsync("edge: deploy: {mode: global, placement: {constraints: [node.id==x]}}");
        Assert.That(said, Does.Contain(Stops));
        Assert.That(Running, Is.Zero);
    }

    [Test]
    public async Task An_update_waits_for_an_unavailable_node_that_meets_the_constraint()
    {
        _shop.Cluster.Set(Availability.Drain, "c");
        await CreateAsync("");
        Assert.That(await _shop.SucceedAsync($"{Update} --constraint-add node.id==c edge"), Does.Contain("keeps its tasks"));
        Assert.That(Running, Is.EqualTo(2));
    }

    [Test]
    public async Task An_image_for_another_platform_stops_no_task()
    {
        await CreateAsync("");
        var placement = new Placement { Platforms = [new() { Architecture = "s390x" }] };
        _shop.Cluster.Update(Edge.Id, spec => spec with { Template = spec.Template with { Placement = placement } });
        Assert.That((Running, Edge.UpdateStatus!.State), Is.EqualTo((3, UpdateState.Updating)));
    }

    private Task<string> CreateAsync(string flags) =>
        _shop.SucceedAsync($"service create -d --no-resolve-image --name edge --mode global {flags} app");
}
