using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>With Compose's semantics, a node creates the missing source of a bind mount in the short syntax.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class MissingBindSourceTests
{
    private const string Key = "x-swarmnet-semantics: compose";
    private const string TimeZone = "'/etc/timezone:/etc/timezone:ro'";
    private const string Media = "'/mnt/disk/media:/media:ro'";
    private const string Data = "/mnt/disk/db:/data";

    private CommandCluster _shop = null!;
    private string _nodeWithContent = "";
    private bool _isShared;

    private Service App => _shop.Cluster.State.Service(_shop.IdOf("app"))!;

    private bool IsCreated => App.Spec.Template.AllMounts().Last().Bind?.CreateMountpoint == true;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.ReportPaths(node => new PathReport
        {
            HasAll = node.Value == _nodeWithContent, HasMissing = node.Value != _nodeWithContent, OnLocalDisk = !_isShared,
        });
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase(TimeZone, "", true)]
    [TestCase(TimeZone, "c", true)]
    [TestCase("/run/dbus:/run/dbus", "c", true)]
    [TestCase(Media, "", true)]
    [TestCase(Data, "", true)]
    [TestCase("'/run/netns:/run/netns:rshared'", "", true)]
    [TestCase(Media, "c", false)]
    [TestCase(Data, "c", false)]
    [TestCase("/run/media/ann/disk:/data", "c", false)]
    [TestCase("/var/run/docker.sock:/var/run/docker.sock", "", false)]
    [TestCase("{type: bind, source: /etc/timezone, target: /etc/timezone}", "", false)]
    [TestCase("{type: bind, source: /srv/a, target: /a, bind: {create_host_path: true}}", "c", true)]
    public async Task A_source_is_created_unless_it_may_have_data(string mount, string nodeWithContent, bool isCreated)
    {
        _nodeWithContent = nodeWithContent;
        await DeployAsync(mount);
        Assert.That(IsCreated, Is.EqualTo(isCreated));

        _nodeWithContent = nodeWithContent == "" ? "c" : ""; // the task has written to it, or its disk is missing
        await DeployAsync(mount);
        Assert.That((IsCreated, App.Revision), Is.EqualTo((isCreated, 1)));
    }

    [Test]
    public async Task A_source_is_created_for_a_sidecar_and_for_an_added_mount([Values] bool isSidecar)
    {
        await DeployAsync(TimeZone);
        await (isSidecar
            ? DeployAsync(TimeZone, more: $"side: {{image: app, volumes: [{Media}], x-swarmnet-pod: {{of: app, kind: sidecar}} }}")
            : DeployAsync($"{TimeZone}, {Data}"));
        Assert.That((IsCreated, App.Spec.Template.AllMounts().Length), Is.EqualTo((true, 2)));
    }

    [Test]
    public async Task The_data_folder_of_a_global_service_is_created_and_its_tasks_stay()
    {
        const string File = $$"""
            {{Key}}
            services: {app: {image: app, network_mode: host, volumes: [{{Data}}], deploy: {mode: global} } }
            """;
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", File);
        _nodeWithContent = "c";
        await _shop.SucceedAsync("stack deploy -d --resolve-image never shop", File);
        Assert.That((IsCreated, App.Revision), Is.EqualTo((true, 1)));
    }

    [Test]
    public async Task A_path_on_a_shared_file_system_is_not_created()
    {
        _isShared = true;
        await DeployAsync(Media);
        Assert.That(IsCreated, Is.False);
    }

    [Test]
    public async Task A_path_that_an_unreachable_node_may_have_is_not_created()
    {
        _shop.Cluster.Plane.ChangeNode("c", node => node with { Status = node.Status with { State = NodeState.Down } });
        await DeployAsync(Media);
        Assert.That(IsCreated, Is.False);
    }

    [Test]
    public async Task A_reader_does_not_create_the_folder_of_a_writer_whose_disk_is_missing()
    {
        const string Writer = $"db: {{image: app, network_mode: host, volumes: [{Data}] }}";
        _nodeWithContent = "c";
        await DeployAsync(TimeZone, more: Writer);
        _nodeWithContent = "";
        await DeployAsync($"'{Data}:ro'", more: Writer);
        Assert.That(IsCreated, Is.False);
    }

    [Test]
    public async Task A_running_service_that_an_older_version_deployed_keeps_its_tasks(
        [Values("/etc/timezone", "/mnt/disk/media")] string path)
    {
        await DeployAsync($"{{type: bind, source: {path}, target: {path}, read_only: true}}"); // the same mount
        await DeployAsync($"'{path}:{path}:ro'");
        Assert.That((IsCreated, App.TemplateRevision), Is.EqualTo((false, 1)));
    }

    [TestCase(TimeZone, true, true), TestCase(Media, false, true), TestCase(Media, true, false)]
    public async Task The_key_repairs_a_service_that_lacks_its_source(string mount, bool isOlder, bool isCreated)
    {
        _shop.RunsTasks = false;
        await DeployAsync(mount, key: "");
        Assert.That(IsCreated, Is.False);
        var status = new TaskStatus
        {
            State = TaskState.Rejected, StoredDetails = new() { HostPath = App.Spec.Template.Container.Mounts[0].Source },
        };
        _shop.Cluster.Plane.Apply(Change.Create(new ServiceTask
        {
            Id = new TaskId("rejected"), Meta = App.Meta, ServiceId = App.Id, Revision = 1, Slot = 1, Status = status,
        }));
        if (isOlder)
            _shop.Cluster.Plane.Apply(Change.Update(App with { Spec = App.Spec with { HasSafeDefaults = false } }));
        await DeployAsync(mount);
        Assert.That(IsCreated, Is.EqualTo(isCreated));
    }

    private Task<string> DeployAsync(string mounts, string key = Key, string more = "") =>
        _shop.SucceedAsync("stack deploy -d --resolve-image never shop", FileOf(mounts, key, more));

    private static string FileOf(string mounts, string key = Key, string more = "") =>
        $"{key}\nservices:\n  app: {{image: app, network_mode: host, restart: always, volumes: [{mounts}] }}\n  {more}";
}
