using System.Text.Json.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Defaults are resolved at admission, stored beside the spec, and shown with their reasons.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ResolvedDefaultsTests
{
    private const string Create = "service create -d --no-resolve-image --name db --mount src=data,dst=/data";
    private const string Grace = "--stop-grace-period: 2m0s (the image is named redis)";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private Service Database => Cluster.State.Services.Values.Single();

    private ServiceTask Current => Cluster.Plane.Wanted(Database.Id).Single();

    private ContainerSpec Assigned => Cluster.AssignmentOf(Current).Template.Container;

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("redis", 120), TestCase("redis redis-server --save 60", 120), TestCase("cache", null)]
    [TestCase("redis sh -c 'exec redis-server'", 120), TestCase("--init redis sh -c redis-server", 120)]
    [TestCase("redis sh -c 'redis-server --requirepass $PASSWORD'", null), TestCase("--stop-grace-period 5s redis", 5)]
    public async Task Redis_gets_time_to_save_if_it_can_receive_the_signal(string arguments, int? seconds)
    {
        await _shop.SucceedAsync($"{Create} {arguments}");
        Assert.That(Assigned.StopGracePeriod?.TotalSeconds, Is.EqualTo(seconds));
    }

    [TestCase("postgres sh -c 'exec postgres'", 30), TestCase("redis redis-server", 30), TestCase("postgres /backup.sh", 0)]
    public async Task Any_command_gets_the_start_period_but_only_a_server_in_an_update(string arguments, int minutes)
    {
        await _shop.SucceedAsync($"{Create} --health-cmd ok {arguments}");
        Assert.That(Assigned.Health!.StartPeriod, Is.EqualTo(TimeSpan.FromMinutes(30)));
        _shop.RunsTasks = false;
        await _shop.SucceedAsync("service update -d --force db");
        Cluster.Plane.Settle();
        var next = Cluster.Plane.Wanted(Database.Id).Single(task => task.Revision == Database.TemplateRevision);
        Assert.That(Cluster.AssignmentOf(next).Template.Container.Health!.StartPeriod, Is.EqualTo(TimeSpan.FromMinutes(minutes)));
    }

    [Test]
    public async Task Controllers_apply_what_is_stored_and_not_what_the_name_suggests()
    {
        await _shop.SucceedAsync($"{Create} redis");
        var revision = Cluster.State.RevisionsOf(Database.Id).Single();
        Cluster.Plane.Apply(Change.Update(revision with { StoredDefaults = new() { StopGrace = TimeSpan.FromSeconds(7) } }));
        Assert.That(Assigned.StopGracePeriod, Is.EqualTo(TimeSpan.FromSeconds(7)));
        Assert.That(Cluster.AssignmentOf(Current).Claims, Is.Empty);
    }

    [Test]
    public async Task An_automatic_rollback_restores_the_defaults_of_its_revision()
    {
        await _shop.SucceedAsync($"{Create} redis sh -c redis-server");
        _shop.RunsTasks = false;
        await _shop.SucceedAsync("service update -d --args redis-server db");
        Cluster.Plane.Apply([.. Revisions.RollBack(Cluster.State, Database, "failed", Cluster.Plane.Now)]);
        Assert.That(Cluster.State.StopGraceOf(Database.Id), Is.Null);
    }

    [Test]
    public async Task Inspect_and_dry_runs_show_each_default_with_its_reason()
    {
        Assert.That((await _shop.RunAsync($"{Create} --dry-run redis")).Out, Does.Contain($"Default {Grace}"));
        await _shop.SucceedAsync($"{Create} --health-cmd ok redis");
        Assert.That((await _shop.RunAsync("service inspect --pretty db")).Out, Does.EndWith($"""
            Defaults:
             mount /data: backing=managed scope=shared writers=one on-loss=wait (backing, scope, on-loss: a named volume; writers: a database)
             {Grace}
             --health-start-period: 30m0s (the image is named redis)
             --single-writer: all writable mounts, only within a replica (the image is named redis)

            """));
        Assert.That((await _shop.RunAsync("service update --dry-run --env-add A=1 db")).Out, Does.Contain($"Default {Grace}"));
        await _shop.SucceedAsync("service update -d --stop-grace-period 1m --health-start-period 1m --single-writer none db");
        Assert.That((await _shop.RunAsync("service inspect --pretty db")).Out, Does.Contain("Defaults:\n mount /data: backing=managed scope=shared writers=many").And.Contain("writers: stated"));
    }

    [Test]
    public async Task A_stack_diff_shows_the_defaults_and_the_setting_that_overrides_one()
    {
        Assert.That((await _shop.RunAsync("stack diff --resolve-image never shop", Members(""))).Out,
            Does.Contain($"    default {Grace}").And.Contain("--member-of: a group with shop_one"));
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", Members(""));
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", Members(", stop_grace_period: 10s"));
        Assert.That(Cluster.State.StopGraceOf(_shop.IdOf("one")), Is.EqualTo(TimeSpan.FromSeconds(10)));

        static string Members(string more) => $$$"""
            volumes: {one: {}, two: {}}
            services:
              one: {image: redis, network_mode: host, volumes: ["one:/data"]{{{more}}}}
              two: {image: redis, network_mode: host, volumes: ["two:/data"]}
            """;
    }

    [Test]
    public async Task An_update_reports_the_defaults_that_it_loses()
    {
        await _shop.SucceedAsync($"{Create} redis");
        Assert.That(await _shop.SucceedAsync("service update -d --no-resolve-image --image redis:8 db"), Does.Not.Contain("loses"));
        Assert.That(await _shop.SucceedAsync("service update -d --no-resolve-image --image custom db"),
            Does.Contain("db loses its default --stop-grace-period (2m0s)").And.Contain("db loses its default --single-writer"));
    }

    [Test]
    public async Task A_grace_period_of_10_s_in_a_filled_spec_replaces_the_default()
    {
        await _shop.SucceedAsync($"{Create} redis");
        _shop.Host.Client.DefaultRequestHeaders.Add("User-Agent", "Go-http-client/1.1");
        var spec = (await _shop.Host.GetAsync("/services/db?insertDefaults=true")).Json["Spec"]!;
        spec["TaskTemplate"]!["ContainerSpec"]!["StopGracePeriod"] = 10_000_000_000;
        TestUsers.Expect(200, await _shop.Host.PostAsync($"/services/db/update?version={Database.Meta.Version}", spec.ToJsonString()));
        Cluster.Run();
        Assert.That(Assigned.StopGracePeriod, Is.EqualTo(TimeSpan.FromSeconds(10)));
    }

    [TestCase("Docker-Client/28.0.0"), TestCase("swarmnet")]
    public async Task A_client_that_writes_back_what_it_has_read_changes_nothing(string userAgent)
    {
        await _shop.SucceedAsync($"{Create} redis");
        var task = Current;
        _shop.Host.Client.DefaultRequestHeaders.Add("User-Agent", userAgent);
        var spec = (await _shop.Host.GetAsync("/services/db?insertDefaults=true")).Json["Spec"]!;
        Assert.That(GraceIn(spec), Is.EqualTo(120));
        TestUsers.Expect(200, await _shop.Host.PostAsync($"/services/db/update?version={Database.Meta.Version}", spec.ToJsonString()));
        Cluster.Run();
        Assert.That((Current.Id, Database.Spec.Template.Container.StopGracePeriod), Is.EqualTo((task.Id, (TimeSpan?)null)));
        Assert.That(Assigned.StopGracePeriod, Is.EqualTo(TimeSpan.FromMinutes(2)));

        static long GraceIn(JsonNode spec) => (long)spec["TaskTemplate"]!["ContainerSpec"]!["StopGracePeriod"]! / 1_000_000_000;
    }

    [Test]
    public async Task A_service_without_stored_defaults_keeps_its_defaults_and_its_task()
    {
        await _shop.SucceedAsync($"{Create} redis sh -c redis-server");
        var task = Current;
        Cluster.Plane.Apply(Change.Update(Cluster.State.RevisionsOf(Database.Id).Single() with { StoredDefaults = null }));
        Cluster.Run();
        Assert.That((Current.Id, Assigned.StopGracePeriod), Is.EqualTo((task.Id, (TimeSpan?)TimeSpan.FromMinutes(2))));
        Assert.That(await _shop.SucceedAsync("service update -d --label-add a=b db"), Does.Contain("loses its default --stop-grace-period"));
        Assert.That(Current.Id, Is.EqualTo(task.Id));
    }

    [Test]
    public async Task A_grace_period_that_the_last_release_took_for_its_default_replaces_no_task()
    {
        await _shop.SucceedAsync($"{Create} redis");
        var task = Current;
        var container = Database.Spec.Template.Container with { StopGracePeriod = TimeSpan.FromMinutes(2) };
        var spec = Database.Spec with { Template = Database.Spec.Template with { Container = container } };
        Cluster.Plane.Apply(
            Change.Update(Database with { Spec = spec, Revision = 2 }),
            Change.Create(new ServiceRevision { ServiceId = Database.Id, Number = 2, Spec = spec }));
        await _shop.SucceedAsync("service update -d --label-add a=b db");
        Assert.That(Current.Id, Is.EqualTo(task.Id));
    }
}
