using Orchestrator.Control.Stacks;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>A deployment of single services must not change what the history says about the other ones.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SingleServiceHistoryTests
{
    private const string Dependency = "depends_on: {migrate: {condition: service_completed_successfully}}";

    private OneShotRig _rig = null!;

    private StackRevisions History => new(_rig.State, "shop");

    [SetUp]
    public async Task StartAsync()
    {
        _rig = await OneShotRig.StartAsync();
        await _rig.DeployAsync(File(1));
    }

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task An_unchanged_service_does_not_turn_the_failure_of_another_into_a_success()
    {
        _rig.Failing.Add("2");
        await _rig.DeployAsync(File(2));
        await DeployAsync("worker", File(2));
        Assert.That(_rig.Outcomes, Is.EqualTo("Succeeded Failed Succeeded"));
        await _rig.DeployAsync(File(3));
        Assert.That(History.DefaultRollbackTarget, Is.EqualTo(1));
    }

    [Test]
    public async Task Its_success_does_not_cover_a_later_attempt_of_the_failed_services()
    {
        _rig.Slow.Add("2");
        await _rig.DeployAsync(File(2));
        await DeployAsync("worker", File(2).Replace("worker:1", "worker:2", StringComparison.Ordinal));
        await _rig.DeployAsync(File(2).Replace("worker:1", "worker:2", StringComparison.Ordinal));
        Assert.That(History.Newest!.HasSucceeded, Is.False);
    }

    [TestCase(1), TestCase(11)]
    public async Task Its_success_is_no_fallback_for_a_service_whose_migration_has_failed(int deployments)
    {
        _rig.Failing.Add("2");
        await _rig.DeployAsync(File(2));
        for (var count = 1; count <= deployments; count++)
            await DeployAsync("worker", File(2).Replace("worker:1", $"worker:{count}", StringComparison.Ordinal));
        var deployed = DeployedVersions.SpecOf(_rig.State, _rig.State.ServiceNamed("shop_web")!);
        Assert.That(deployed!.Template.Container.Image, Does.EndWith("app:1"));
    }

    [Test]
    public async Task A_service_stays_proven_after_the_revision_that_has_proved_it_expires()
    {
        _rig.Failing.Add("2");
        await _rig.DeployAsync(File(2));
        await DeployAsync("worker", File(2));
        for (var count = 1; count <= 9; count++)
            await DeployAsync("cache", $"{File(2)}\n  cache: {{image: 'cache:{count}'}}");
        await DeployAsync("web", File(3));
        var repaired = History.Newest!.Number;
        await DeployAsync("cache", $"{File(3)}\n  cache: {{image: 'cache:10'}}");
        Assert.That(History.DefaultRollbackTarget, Is.EqualTo(repaired));
    }

    [Test]
    public async Task A_rollback_to_its_revision_starts_no_other_service_without_its_migration()
    {
        _rig.Failing.Add("2");
        await _rig.DeployAsync(File(2));
        await DeployAsync("worker", File(2).Replace("worker:1", "worker:2", StringComparison.Ordinal));
        await _rig.SucceedAsync("stack rollback -d shop");
        await _rig.SucceedAsync("stack rollback -d --to 3 shop");
        Assert.That((_rig.Runs, _rig.Site), Is.EqualTo(("1 2 2", "1")));
    }

    [Test]
    public async Task A_promotion_runs_an_older_registry_image_of_the_one_shot()
    {
        const string Promote = "stack deploy -d --resolve-image never --images-from default/trial shop";
        var trial = File(2).Replace(Dependency, "", StringComparison.Ordinal);
        await _rig.SucceedAsync("stack deploy -d --resolve-image never trial", trial);
        await _rig.SucceedAsync(Promote, File(3));
        _rig.Failing.Add("3");
        await _rig.DeployAsync(File(3));
        await _rig.SucceedAsync(Promote, File(3));
        Assert.That(_rig.Runs, Is.EqualTo("1 2 3 2"));
    }

    [Test]
    public async Task An_unchanged_service_adds_no_revision_after_a_success()
    {
        await DeployAsync("worker", File(1));
        Assert.That(History.All.Single().Deployment!.Services, Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_rollback_undoes_the_release_before_the_command_of_a_disabled_profile()
    {
        const string Tool = "\n  tool: {image: 'tool:1', deploy: {replicas: 0, labels: {com.swarmnet.one-off.dormant: 'true'}}}";
        await _rig.DeployAsync(File(2));
        await DeployAsync("tool", File(2) + Tool);
        await DeployAsync("tool", File(2) + Tool.Replace("tool:1", "tool:2", StringComparison.Ordinal));
        Assert.That(History.DefaultRollbackTarget, Is.EqualTo(1));
        await DeployAsync("idle", File(2) + "\n  idle: {image: 'tool:1', deploy: {replicas: 0}}");
        Assert.That(History.DefaultRollbackTarget, Is.EqualTo(4));
    }

    private static string File(int version) => $$"""
        services:
          migrate: {image: 'app:{{version}}'}
          web:
            image: 'app:{{version}}'
            {{Dependency}}
          worker: {image: 'worker:1'}
        """;

    private Task<string> DeployAsync(string service, string file) =>
        _rig.SucceedAsync($"stack deploy -d --resolve-image never shop {service}", file);
}
