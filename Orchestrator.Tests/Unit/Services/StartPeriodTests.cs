using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class StartPeriodTests
{
    private const string Target = "dst=/var/lib/postgresql/data";
    private const string Postgres = $"--health-cmd ok --mount src=data,{Target} postgres:17";
    private const string Notice = "no default start period";

    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _shop.Cluster;

    private Service Database => Cluster.State.Services.Values.Single();

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.RunsTasks = false;
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("redis:8", 30)]
    [TestCase("redis:8 --appendonly yes", 30)]
    [TestCase("redis:8 redis-server --appendonly yes", 30)]
    [TestCase("valkey/valkey /usr/local/bin/valkey-server /etc/valkey.conf", 30)]
    public async Task Redis_gets_the_default_with_any_command(string command, int minutes)
    {
        await CreateAsync($"--health-cmd ok --mount src=data,dst=/data {command}");
        Assert.That(Minutes(), Is.EqualTo(minutes));
    }

    [TestCase(Postgres, "", 0)]
    [TestCase(Postgres, "--mount-add src=dumps,dst=/dumps", 0)]
    [TestCase($"--mode global --constraint node.id==a {Postgres}", "", 0)]
    [TestCase($"--health-cmd ok --mount type=bind,src=/srv/db,{Target} postgres:17", "", 0)]
    [TestCase("--health-cmd ok --mount src=data,dst=/data redis:8", "", 0)]
    [TestCase(Postgres, "--health-start-period 2m", 2)]
    [TestCase(Postgres, "--update-failure-action pause", 30)]
    [TestCase(Postgres, $"--mount-add src=empty,{Target}", 30)]
    [TestCase(Postgres, "--env-add PGDATA=/var/lib/postgresql/data/new", 30)]
    [TestCase("--health-cmd ok --mount src=db-{{.Task.ID}}," + Target + " postgres:17", "", 30)]
    [TestCase("--health-cmd ok --mount type=bind,src=/srv/sql,dst=/docker-entrypoint-initdb.d postgres:17", "", 30)]
    public async Task Only_an_update_with_rollback_on_the_same_data_gets_no_default(string created, string updated, int minutes)
    {
        await CreateAsync(created);
        Cluster.Run();
        var said = await UpdateAsync(updated);
        Assert.That((Minutes(), said.Contains(Notice, StringComparison.Ordinal)), Is.EqualTo((minutes, minutes == 0)));
    }

    [Test]
    public async Task An_update_during_the_first_import_keeps_the_default()
    {
        await CreateAsync(Postgres);
        Assert.That(Minutes(), Is.EqualTo(30));
        Cluster.Report(Newest(), TaskState.Starting);
        Assert.That(await UpdateAsync(), Does.Not.Contain(Notice));
        Assert.That(Minutes(), Is.EqualTo(30));
    }

    [TestCase(1, 30), TestCase(31, 0)]
    public async Task A_task_without_a_health_check_must_have_outlasted_the_default(int uptime, int minutes)
    {
        await CreateAsync($"--mount src=data,{Target} postgres:17");
        Cluster.Run();
        Cluster.Plane.Advance(TimeSpan.FromMinutes(uptime));
        await UpdateAsync("--health-cmd ok");
        Assert.That(Minutes(), Is.EqualTo(minutes));
    }

    [Test]
    public async Task A_replica_that_the_update_adds_keeps_the_default()
    {
        await CreateAsync("--health-cmd ok --mount src=db-{{.Task.Slot}}," + Target + " --constraint node.id==a postgres:17");
        Cluster.Run();
        await UpdateAsync("--replicas 2 --update-parallelism 0");
        Assert.That((Minutes(slot: 1), Minutes(slot: 2)), Is.EqualTo((0, 30)));
    }

    [Test]
    public async Task A_crash_recovery_keeps_the_default([Values(UpdateState.Completed, UpdateState.RollbackStarted)] UpdateState state)
    {
        await CreateAsync(Postgres);
        Cluster.Run();
        await UpdateAsync();
        if (state == UpdateState.Completed)
            Cluster.Run();
        Cluster.Plane.Advance(TimeSpan.FromSeconds(1));
        Cluster.Report(Newest(), TaskState.Failed);
        Cluster.Plane.Settle();
        Assert.That((Minutes(), Database.UpdateStatus!.State), Is.EqualTo((30, state)));
    }

    [Test]
    public async Task A_volume_that_replaced_the_healthy_one_keeps_the_default()
    {
        await CreateAsync(Postgres);
        Cluster.Run();
        var copy = Cluster.State.Volumes.Values.Single();
        Cluster.Plane.Apply(Change.Update(copy with { StoredGeneration = Cluster.Plane.Now.ToUnixTimeMilliseconds() }));
        await UpdateAsync();
        Assert.That(Minutes(), Is.EqualTo(30));
    }

    [Test]
    public async Task The_history_limit_does_not_bring_the_default_back()
    {
        var settings = Cluster.State.Cluster!;
        Cluster.Plane.Apply(Change.Update(settings with { Spec = settings.Spec with { TaskHistoryLimit = 0 } }));
        await CreateAsync(Postgres);
        Cluster.Run();
        await UpdateAsync();
        Assert.That(Minutes(), Is.Zero);
        Cluster.Run();
        Assert.That(Cluster.State.Tasks.Values.Select(task => task.Revision), Is.EqualTo([2]));
    }

    private async Task CreateAsync(string arguments)
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name db --update-failure-action rollback {arguments}");
        Cluster.Plane.Settle();
    }

    /// <summary>Proceeds until the old task has stopped, and returns the warnings.</summary>
    private async Task<string> UpdateAsync(string flags = "")
    {
        var old = Newest().Id;
        Cluster.Plane.Advance(TimeSpan.FromSeconds(1));
        var warnings = await _shop.SucceedAsync($"service update -d --no-resolve-image --env-add A=1 {flags} db");
        Cluster.Plane.Settle();
        if (Newest().NodeId is not null)
            Cluster.Report(Newest(), TaskState.Ready);
        Cluster.Plane.Settle();
        Cluster.Report(Cluster.State.Task(old)!, TaskState.Shutdown);
        Cluster.Plane.Settle();
        return warnings;
    }

    private ServiceTask Newest(int slot = 1) =>
        Cluster.Plane.Wanted(Database.Id).Where(task => Math.Max(task.Slot, 1) == slot).MaxBy(task => task.Meta.CreatedAt)!;

    private int Minutes(int slot = 1) => (int)Cluster.AssignmentOf(Newest(slot)).Template.Container.Health!.StartPeriod.TotalMinutes;
}
