using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Tests.Unit.Volumes;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class MountValueTests
{
    private const string Create = "service create -d --no-resolve-image --name shop_web";
    private const string Update = "service update -d --no-resolve-image";

    private CommandCluster _shop = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.ReportPaths(_ => new PathReport { OnLocalDisk = true });
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task The_diff_and_the_inspection_show_each_value_with_its_reason()
    {
        const string Line = "mount /logs: backing=managed scope=node writers=many on-loss=continue "
            + "(backing, writers: a named volume; scope, on-loss: logs or a cache of several replicas)";
        const string Compose = "{services: {web: {image: app, volumes: ['logs:/logs'], deploy: {replicas: 2}}}, volumes: {logs: {}}}";
        Assert.That((await _shop.RunAsync("stack diff --resolve-image never shop", Compose)).Out, Does.Contain(Line));
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", Compose);
        Assert.That((await _shop.RunAsync("service inspect --pretty shop_web")).Out, Does.Contain(Line));
    }

    [TestCase("", 1, 0), TestCase("--storage /data:on-loss=continue", 1, 3), TestCase("--storage /data:scope=node", 3, 2)]
    [TestCase("--storage /data:scope=node --storage /data:on-loss=continue", 3, 3)]
    [TestCase("--volume-failover --storage /data:scope=shared --storage /data:on-loss=wait", 1, 0)]
    public async Task A_stated_value_wins(string flags, int nodes, int runningAfterLoss)
    {
        await _shop.SucceedAsync($"{Create} --replicas 3 --mount source=data,target=/data/ {flags} app");
        Assert.That(_shop.NodesOf("web").Distinct().Count(), Is.EqualTo(nodes));
        _shop.Cluster.Set(NodeState.Down, _shop.NodesOf("web")[..1]);
        Assert.That(_shop.NodesOf("web"), Has.Length.EqualTo(runningAfterLoss));
    }

    [Test]
    public async Task A_task_waits_for_one_mount_although_another_may_continue()
    {
        await _shop.SucceedAsync($"{Create} --mount source=data,target=/data --mount source=tmp,target=/t --storage /t:on-loss=continue app");
        _shop.Cluster.Set(NodeState.Down, _shop.NodesOf("web"));
        Assert.That(_shop.Cluster.ReasonOf(_shop.IdOf("web")), Does.StartWith("volume data is on node"));
        await _shop.SucceedAsync("volume reset data");
        Assert.That(_shop.NodesOf("web"), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task A_deployed_mount_keeps_its_values()
    {
        await _shop.SucceedAsync($"{Create} --mount type=bind,source=/srv/data,target=/logs app");
        await _shop.SucceedAsync($"{Update} --replicas 3 shop_web");
        Assert.That(_shop.NodesOf("web"), Has.Length.EqualTo(3).And.All.EqualTo(_shop.NodesOf("web")[0]));
    }

    [Test]
    public async Task A_host_path_has_its_record_before_the_first_task_starts()
    {
        _shop.RunsTasks = false;
        await _shop.SucceedAsync($"{Create} --mount type=bind,source=/srv/data,target=/data app");
        _shop.Cluster.Plane.Settle();
        var task = _shop.Cluster.Plane.Wanted(_shop.IdOf("web")).Single();
        Assert.That((task.Status.State, VolumeFailover.IsPinnedByData(_shop.Cluster.State, task)), Is.EqualTo((TaskState.Assigned, true)));
        _shop.Cluster.Report(task, TaskState.Rejected);
        Assert.That(_shop.Cluster.State.Volumes, Is.Empty, "no task has got a container, so the next one may try another node");
    }

    [TestCase("type=tmpfs,target=/d", "/d:scope=node", "its files end with the task")]
    [TestCase("type=bind,source=/srv/d,target=/d", "/d:backing=managed", "it is a host path")]
    [TestCase("source=d,target=/d", "/d:backing=none", "the driver of a named volume decides")]
    [TestCase("source=d,target=/d", "/other:scope=node", "no named volume or host path is mounted there")]
    [TestCase("source=d,target=/d", "/d:scope=all", "scope=shared|node"), TestCase("source=d,target=/d", "d:scope=node", "such as /data")]
    public async Task A_value_that_cannot_apply_is_refused(string mount, string item, string error)
    {
        var outcome = await _shop.RunAsync($"{Create} --mount {mount} --storage {item} app");
        Assert.That((outcome.ExitCode == 0, _shop.Cluster.State.Services.Count), Is.EqualTo((false, 0)));
        Assert.That(outcome.Error, Does.Contain(error));
    }

    [Test]
    public async Task The_records_of_a_namespace_end_with_it()
    {
        await _shop.SucceedAsync("namespace create blue");
        await _shop.SucceedAsync($"-n blue {Create} --mount type=bind,source=/srv/data,target=/data app");
        await _shop.SucceedAsync("-n blue service rm shop_web");
        Assert.That(PathCopies.All(_shop.Cluster.State), Is.Not.Empty);
        await _shop.SucceedAsync("namespace rm blue");
        Assert.That(PathCopies.All(_shop.Cluster.State), Is.Empty);
    }

    [Test]
    public async Task Only_the_oldest_paths_that_no_service_mounts_are_forgotten()
    {
        await _shop.SucceedAsync($"{Create} --mount type=bind,source=/srv/data,target=/data app");
        var (plane, spec) = (_shop.Cluster.Plane, _shop.Cluster.State.Service(_shop.IdOf("web"))!.Spec);
        foreach (var releases in Enumerable.Range(0, PathChangeSet.MaxUnmounted + 1).GroupBy(number => number > 0))
        {
            var paths = new PathChangeSet(plane.State, plane.Now);
            foreach (var number in releases)
                paths.Bind(spec, new() { Source = $"/srv/releases/{number}" }, plane.State.Nodes["a"], isUsed: true);
            plane.Apply([.. paths.Changes]);
            plane.Advance(TimeSpan.FromSeconds(1));
        }
        var pruned = new PathChangeSet(plane.State, plane.Now);
        pruned.Prune("");
        Assert.That(pruned.Changes.Select(change => (change.Kind, change.Key.Split('/')[0])), Is.EqualTo([(ChangeKind.Delete, "host-path.srv.releases.0")]));
    }
}
