using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>The project /srv/shop is on node b.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class FolderMoveTests
{
    private const string Database = "db: volumes: ['./pg:/data']";
    private const string Deploy = "stack deploy -d --resolve-image never shop";

    private readonly MovingCluster _moving = new();
    private CommandCluster _shop = null!;

    private VolumeCluster Cluster => _moving.Cluster;

    [SetUp]
    public async Task StartAsync() => _shop = await CommandCluster.StartAsync(Cluster);

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task A_drain_moves_project_paths_and_nested_ones_share_the_copy()
    {
        await _shop.DeployAsync("db: volumes: ['./pg:/data', './init.sh:/init.sh:ro', 'data:/named']", "wal: volumes: ['./pg/wal:/wal']");
        await DrainAsync();

        Assert.That(_shop.NodesOf("db", "wal"), Is.EqualTo("aa").Or.EqualTo("cc"));
        Assert.That(MountsOf("db"), Is.EqualTo("host-path.srv.shop.pg/content host-path.srv-shop-init-sh/content shop_data"));
        Assert.That(MountsOf("wal"), Is.EqualTo("host-path.srv.shop.pg/content/wal"));
        Assert.That(_moving.Move.Note, Does.Contain("/srv/shop/pg on node b is kept, but no longer used"));
    }

    [Test]
    public async Task Later_deployments_find_the_moved_data([Values] bool isRemoved, [Values("/srv/shop", "/home/ann/shop")] string folder)
    {
        await _shop.DeployAsync(Database);
        await MoveAsync("./pg c");
        if (isRemoved)
            Cluster.Remove(_shop.IdOf("db"));
        _shop.Folder = folder;

        Assert.That(await _shop.DeployAsync(Database), Does.Contain("./pg -> volume host-path.srv.shop.pg on node c").And.Not.Match("stays at|use the files"));
        Assert.That((_shop.NodesOf("db"), MountsOf("db")), Is.EqualTo(("c", "host-path.srv.shop.pg/content")));
    }

    [Test]
    public async Task An_absolute_path_moves_only_by_name_and_its_tasks_keep_running_until_then()
    {
        await _shop.DeployAsync("db: volumes: ['./pg:/data', '/mnt/photos:/photos', '/mnt/videos:/videos']");
        await DrainAsync();
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("b"));
        Assert.That(_moving.Move.Message, Does.Match("swarmnet volume move /mnt/photos /mnt/videos NODE"));

        await MoveAsync("/mnt/photos /mnt/videos c");
        Assert.That(_shop.NodesOf("db"), Is.EqualTo("c"));
    }

    [Test]
    public async Task Only_an_unnamed_read_only_path_has_a_size_limit([Values("./pg", "./media")] string named)
    {
        await _shop.DeployAsync("db: volumes: ['./pg:/data', './media:/media:ro']");
        await _shop.SucceedAsync($"volume move -d {named} c");
        var limited = MoveRecords.ReferencesOn(Cluster.State, _moving.Move, new("b")).Where(one => one.Place!.MaxBytes > 0);
        Assert.That(string.Concat(limited.Select(one => one.Name)), Is.EqualTo(named == "./pg" ? "/srv/shop/media" : ""));
    }

    [Test]
    public async Task A_move_back_returns_to_the_folder_and_keeps_the_identity_of_the_data()
    {
        await _shop.DeployAsync(Database);
        var lineage = PathCopies.All(Cluster.State).Single().LineageId;
        await MoveAsync("./pg c");
        await MoveAsync("./pg b");

        Assert.That((_shop.NodesOf("db"), MountsOf("db")), Is.EqualTo(("b", "/srv/shop/pg")));
        Assert.That(PathCopies.All(Cluster.State).Single().LineageId, Is.EqualTo(lineage));
        Assert.That(_moving.Move.Note, Does.Contain("kept beside it, with the suffix .swarmnet-"));
    }

    [Test]
    public async Task The_project_folder_is_not_replaced_and_the_advice_works()
    {
        await _shop.DeployAsync("app: volumes: ['.:/app']");
        await MoveAsync(". c");
        var refused = await _shop.RunAsync("volume move -d . b");
        Assert.That(refused.Error, Does.Contain("because it contains the Compose file"));

        await _shop.SucceedAsync(refused.Error.Split("first run swarmnet ")[1].Split('\n')[0]);
        await MoveAsync(". b");
        Assert.That((_shop.NodesOf("app"), MountsOf("app")), Is.EqualTo(("b", "host-path.srv.shop/content")));
    }

    [Test]
    public async Task A_reset_of_the_project_folder_does_not_give_up_a_managed_copy()
    {
        await _shop.DeployAsync(Database);
        await MoveAsync("./pg c");
        Cluster.Scale(_shop.IdOf("db"), 0);
        Assert.That((await _shop.RunAsync("volume reset --node b /srv/shop")).Error, Does.Contain("or reset /srv/shop/pg"));

        await _shop.SucceedAsync("volume reset --node b ./pg");
        Cluster.Scale(_shop.IdOf("db"), 1);
        Assert.That(MountsOf("db"), Is.EqualTo("/srv/shop/pg"));
        Assert.That(Cluster.Copies, Is.EqualTo(["host-path.srv.shop.pg b", "host-path.srv.shop.pg c stale"]));
    }

    [Test]
    public async Task No_removal_asks_a_node_to_delete_a_folder()
    {
        await _shop.DeployAsync(Database);
        Assert.That((await _shop.RunAsync("volume rm ./pg")).Error, Does.Contain("in use"));
        Cluster.Remove(_shop.IdOf("db"));
        List<string> requests = [];
        _shop.AfterWrite = () => requests.AddRange(Cluster.State.Volumes.Values.Select(copy => copy.RemovalId));

        Assert.That(await _shop.SucceedAsync("volume rm ./pg"), Does.Contain("stay at their path"));
        Assert.That(requests.Concat(Cluster.Copies), Is.Empty);
    }

    [TestCase(false, true, true), TestCase(true, false, true), TestCase(false, false, false)]
    public async Task A_new_empty_volume_does_not_replace_data(bool isMoved, bool hasFiles, bool isRefused)
    {
        await _shop.DeployAsync(Database);
        if (isMoved)
            await MoveAsync("./pg c");
        _shop.ReportPaths(_ => new() { OnLocalDisk = true, HasAll = hasFiles, IsUnchanged = true });

        var outcome = await _shop.RunAsync(Deploy, "{services: {db: {image: app, network_mode: host, volumes: ['db:/data']}}, volumes: {db: {}}}");
        Assert.That(outcome.ExitCode, Is.EqualTo(isRefused ? 4 : 0), outcome.Error);
        Assert.That(outcome.Error.Contains("restore --from /srv/shop/pg shop_db", StringComparison.Ordinal), Is.EqualTo(isRefused));
    }

    [Test]
    public async Task A_folder_that_was_renamed_under_its_task_stops_the_deployment()
    {
        await _shop.DeployAsync(Database);
        var task = Cluster.Plane.Running(_shop.IdOf("db")).Single();
        Cluster.Plane.Apply(Control.Store.Change.Update(task with { Status = task.Status with { Container = new() { Pid = 7 } } }));
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with
        {
            Streams = new ScriptedNodes((_, request, stream) => ScriptedNodes.SendAsync(stream, ((PathStreamRequest)request).Paths
                .Any(path => path.StartsWith("/srv", StringComparison.Ordinal)) ? new PathReport { HasMissing = true } : new() { HasAll = true })),
        };
        var outcome = await _shop.RunAsync(Deploy, "services: {db: {image: app, network_mode: host, volumes: ['./pg:/data']}}");
        Assert.That(outcome.Error, Does.Contain("/srv/shop/pg no longer exists"));
    }

    [Test]
    public async Task A_path_through_the_shells_link_to_the_project_is_a_project_path([Values] bool isLink)
    {
        _shop.ChangeClient = context => context with
        {
            Variable = name => name == "PWD" ? "/srv/current" : null,
            Stat = (path, _) => new(PathKind.Directory, default, 0, 0, default) { Inode = (1, isLink || path == "/srv/shop" ? 1UL : 2) },
        };
        await _shop.DeployAsync("db: volumes: ['${PWD}/pg:/data']");
        Assert.That(MountsOf("db"), Is.EqualTo(isLink ? "/srv/shop/pg" : "/srv/current/pg"));
    }

    [Test]
    public async Task No_advice_moves_a_volume_to_a_node_that_is_down([Values] bool isDown)
    {
        await _shop.DeployAsync(Database, "other: volumes: ['data:/named'], deploy: {placement: {constraints: [node.hostname==c]}}");
        Cluster.Set(isDown ? NodeState.Down : NodeState.Ready, "b");
        Cluster.Update(_shop.IdOf("db"), spec => VolumeCluster.Mounting(spec, [.. spec.Template.Container.Mounts, VolumeCluster.Named("shop_data")]));
        Assert.That(Cluster.ReasonOf(_shop.IdOf("db")).Contains("volume move shop_data b", StringComparison.Ordinal), Is.EqualTo(!isDown));
    }

    [Test]
    public async Task The_folder_above_a_moved_path_can_be_mounted_after_the_move_back()
    {
        const string Both = "services: {db: {image: app, network_mode: host, volumes: ['./data/pg:/data']}, "
            + "copy: {image: app, network_mode: host, volumes: ['./data:/data:ro']}}";
        await _shop.DeployAsync("db: volumes: ['./data/pg:/data']");
        await MoveAsync("./data/pg c");
        Assert.That((await _shop.RunAsync(Deploy, Both)).Error, Does.Contain("only ./data/pg has moved to node c"));
        Assert.That(Cluster.State.ServiceNamed("shop_copy"), Is.Null);

        await MoveAsync("./data/pg b");
        await _shop.SucceedAsync(Deploy, Both);
        Assert.That(_shop.NodesOf("db", "copy"), Is.EqualTo("bb"));
    }

    [TestCase("", "", true), TestCase("", ":ro", true), TestCase(":ro", ":ro", false)]
    public async Task A_move_does_not_split_a_folder_between_namespaces(string mode, string otherMode, bool isRefused)
    {
        await _shop.DeployAsync($"db: volumes: ['./pg:/data{mode}']");
        await _shop.SucceedAsync("namespace create blue");
        await _shop.SucceedAsync($"-n blue {Deploy}", $"services: {{db: {{image: app, network_mode: host, volumes: ['./pg:/data{otherMode}']}}}}");
        var outcome = await _shop.RunAsync("volume move -d ./pg c");
        Assert.That((outcome.ExitCode != 0, outcome.Error.Contains("another namespace shares", StringComparison.Ordinal)), Is.EqualTo((isRefused, isRefused)));
    }

    [Test]
    public async Task A_bind_mount_has_a_policy_that_follows_its_path()
    {
        Cluster.Plane.Apply(Control.Store.Change.Create(new Secret { Id = new("restic"), Name = "restic", Data = "x"u8.ToArray() }));
        const string Service = "db: volumes: [{type: bind, source: ./pg, target: /data, x-swarmnet-backup: {repository: /b, password-secret: restic}}]";
        await _shop.DeployAsync(Service);
        _shop.Folder = "/home/ann/shop";
        await _shop.DeployAsync(Service);
        var catalog = new BackupCatalog(Cluster.State);
        Assert.That(catalog.Policies.SelectMany(catalog.VolumesOf), Is.EqualTo(["host-path.srv.shop.pg"]));
        Assert.That(catalog.Policies.Count(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_node_of_the_previous_release_gets_no_folder()
    {
        await _shop.DeployAsync(Database);
        Cluster.SetVersion("c", "0.7.0");
        Assert.That((await _shop.RunAsync("volume move -d ./pg c")).Error, Does.Contain("cannot copy folders"));
    }

    [Test]
    public async Task No_volume_has_the_name_of_a_path() => Assert.That(
        (await _shop.RunAsync("service create -d --no-resolve-image --mount source=host-path.srv.shop.pg,target=/x app")).Error,
        Does.Contain("reserved for a host path"));

    private async Task DrainAsync()
    {
        Assert.That(await _shop.SucceedAsync("node drain -d --move-volumes b"), Does.Not.Contain("Warning"));
        _moving.Run();
    }

    private async Task MoveAsync(string arguments)
    {
        await _shop.SucceedAsync($"volume move -d {arguments}");
        _moving.Run();
        Assert.That(_moving.Move.Phase, Is.EqualTo(VolumeMovePhase.Completed), _moving.Move.Message);
    }

    /// <summary>The sources that the node gets, without the hashes in their names.</summary>
    private string MountsOf(string service) => string.Join(' ',
        Cluster.AssignmentOf(Cluster.Plane.Running(_shop.IdOf(service)).Single()).Template.Container.Mounts.Select(mount => Path.Join(
            System.Text.RegularExpressions.Regex.Replace(mount.Source, "(--[0-9a-f]{10})?-[0-9a-f]{8}$", ""), mount.Volume?.Subpath)));
}
