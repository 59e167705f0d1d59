using Orchestrator.Control.Store;
using Orchestrator.NodeAgent.Volumes;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A service writes to <c>./pg</c> in /srv/shop. A client that checks nothing then sends /srv/copy/pg.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CopiedProjectTests
{
    private const string Docker = "Docker-Client/28.0.0";

    private CommandCluster _shop = null!;

    private Service Database => _shop.Cluster.State.ServiceNamed("shop_db")!;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        await _shop.DeployAsync("db: volumes: ['./pg:/data']");
        _shop.ReportPaths(_ => new PathReport { HasAll = true, OnLocalDisk = true });
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task A_stored_service_is_protected_too()
    {
        _shop.Cluster.Plane.Apply(Change.Update(Database with { Spec = Database.Spec with { HasSafeDefaults = false } }));
        Assert.That(await IsRefusedAsync(Docker));
    }

    [Test]
    public async Task Two_links_to_one_folder_are_no_copy([Values] bool isLinked)
    {
        var root = Directory.CreateTempSubdirectory().FullName;
        try
        {
            await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{root}/shared").FullName}/1", "");
            await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{root}/other").FullName}/1", "");
            Directory.CreateSymbolicLink($"{root}/1", "shared");
            Directory.CreateSymbolicLink($"{root}/2", isLinked ? "shared" : "other");
            _shop.ReportPaths(_ => HostPaths.Examine([$"{root}/1", $"{root}/2"]));
            Assert.That(await IsRefusedAsync(Docker), Is.EqualTo(!isLinked));
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    [TestCase(false, 0, true), TestCase(true, 0, false), TestCase(false, 1, false)]
    public async Task A_copy_at_the_deployed_path_is_refused_unless_the_update_is_forced(bool isSameFolder, int force, bool isRefused)
    {
        var task = _shop.Cluster.State.ActiveTasksOf(Database.Id).Single();
        _shop.Cluster.Plane.Apply(Change.Update(task with { Status = task.Status with { Container = new() { Pid = 7 } } }));
        _shop.ReportPaths(_ => new PathReport { HasAll = true, OnLocalDisk = true, AreSame = isSameFolder });
        var reply = await _shop.Host.PostAsync($"/services/shop_db/update?version={Database.Meta.Version}", $$$"""
            {"Name":"shop_db","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ForceUpdate":{{{force}}},
             "ContainerSpec":{"Image":"app:2","Mounts":[{"Type":"bind","Source":"/srv/shop/pg","Target":"/data"}]} } }
            """);
        Assert.That(reply.Body.Contains("is no longer the folder", StringComparison.Ordinal), Is.EqualTo(isRefused), reply.Body);
        Assert.That(Database.Spec.Template.Container.Image == "app:2", Is.EqualTo(!isRefused));
    }

    [Test]
    public async Task A_link_to_a_new_release_is_accepted_if_the_mounted_one_is_unchanged_since_its_own_deployment()
    {
        List<TimeSpan?> periods = [];
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with
        {
            Streams = new ScriptedNodes((_, request, stream) =>
            {
                if (request is PathStreamRequest { Paths: ["/proc/7/root/data"] } query)
                    periods.Add(query.Period);
                return ScriptedNodes.SendAsync(stream, new PathReport { HasAll = true, OnLocalDisk = true, IsUnchanged = true });
            }),
        };
        foreach (var release in (int[])[2, 3])
        {
            _shop.Cluster.Plane.Advance(TimeSpan.FromHours(1));
            var task = _shop.Cluster.State.ActiveTasksOf(Database.Id).Single();
            _shop.Cluster.Plane.Apply(Change.Update(task with { Status = task.Status with { Container = new() { Pid = 7 } } }));
            await _shop.DeployAsync($"db: volumes: ['./pg:/data'], environment: [RELEASE={release}]");
        }
        Assert.That(periods.Distinct().Select(period => period!.Value.Hours), Is.Not.Empty.And.All.EqualTo(1));
    }

    [Test]
    public async Task A_new_folder_is_accepted_only_if_the_deployed_one_is_unchanged([Values] bool isUnchanged)
    {
        _shop.ReportPaths(_ => new PathReport { HasAll = true, OnLocalDisk = true, IsUnchanged = isUnchanged });
        Assert.That(await IsRefusedAsync("Docker-Client/28.0.0"), Is.EqualTo(!isUnchanged));
    }

    [TestCase("", true), TestCase("node_modules/x", true), TestCase("uploads/photo", false)]
    public void A_node_finds_a_file_that_was_written_in_the_period(string written, bool isUnchanged)
    {
        var root = Directory.CreateTempSubdirectory();
        try
        {
            root.CreateSubdirectory("uploads");
            File.WriteAllText($"{root}/index.php", "code");
            var since = NextFileTime($"{root}.clock");
            NextFileTime($"{root}.clock");
            if (written.Length > 0)
                root.CreateSubdirectory(written);
            var request = new PathStreamRequest { Paths = [root.FullName], Period = TimeSpan.FromHours(1), MountPoints = ["node_modules"] };
            Assert.That(HostPaths.Examine(request, since.AddHours(1)).IsUnchanged, Is.EqualTo(isUnchanged));
        }
        finally
        {
            root.Delete(recursive: true);
            File.Delete($"{root}.clock");
        }

        static DateTimeOffset NextFileTime(string clock)
        {
            File.WriteAllText(clock, "tick");
            var first = File.GetLastWriteTimeUtc(clock);
            while (File.GetLastWriteTimeUtc(clock) == first)
                File.WriteAllText(clock, "tick");
            return File.GetLastWriteTimeUtc(clock);
        }
    }

    [Test]
    public void A_path_with_a_final_slash_is_no_file() => Assert.That(HostPaths.Examine([$"{Environment.ProcessPath}/"]).HasAll, Is.False);

    private async Task<bool> IsRefusedAsync(string userAgent)
    {
        _shop.Host.Client.DefaultRequestHeaders.UserAgent.ParseAdd(userAgent);
        var reply = await _shop.Host.PostAsync($"/services/shop_db/update?version={Database.Meta.Version}", """
            {"Name":"shop_db","Labels":{"com.docker.stack.namespace":"shop"},
             "TaskTemplate":{"ContainerSpec":{"Image":"app","Mounts":[{"Type":"bind","Source":"/srv/copy/pg","Target":"/data"}]}}}
            """);
        var isRefused = reply.Body.Contains("has data too", StringComparison.Ordinal);
        Assert.That(Database.Spec.Template.Container.Mounts[0].Source, Is.EqualTo(isRefused ? "/srv/shop/pg" : "/srv/copy/pg"), reply.Body);
        return isRefused;
    }
}
