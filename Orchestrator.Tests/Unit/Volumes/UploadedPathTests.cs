using System.Security.Cryptography;
using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A remote client deploys, each time from a new checkout.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class UploadedPathTests
{
    private readonly string _home = Directory.CreateTempSubdirectory("swarmnet-checkouts-").FullName;
    private ApiHost _host = null!;
    private TestUser _user = null!;
    private int _umask = 0b000_010_010;
    private string? _folder;

    private static string Oversized => RandomNumberGenerator.GetHexString(1_200_000);

    private Service App => _host.State.ServiceNamed("shop_app")!;

    private ContainerSpec Container => App.Spec.Template.Container;

    private string Mounts => string.Join(' ', Container.Mounts.Select(
        mount => $"{Path.Join(mount.Source, mount.Volume?.Subpath)}:{mount.Target}{(mount.ReadOnly ? ":ro" : "")}"));

    private string Files => string.Join(' ',
        from secret in Container.Secrets
        from entry in FileBundle.Unpack(_host.State.Secrets[secret.Id.Value].Data.ToArray())
        where entry.Kind == BundleKind.Regular
        select $"{Path.Join(secret.UploadTarget(), entry.Name)}={Encoding.UTF8.GetString(entry.Content)}");

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _user = await _host.CreateUserAsync("ann", "deployer");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        Directory.Delete(_home, recursive: true);
    }

    [TestCase("./a.conf:/a", "a.conf=1", "", "/a=1")]
    [TestCase("./conf/:/c/:ro", "conf/x/a=1", "", "/c/x/a=1")]
    [TestCase("./conf:/etc/app", "conf/a=1", "", "/etc/app/a=1")]
    [TestCase("./conf:/etc/app ./b:/etc/app/b", "conf/a=1 b=2", "", "/etc/app/a=1 /etc/app/b= /etc/app/b=2")]
    [TestCase("./conf:/etc/app:rw", "conf/a=1", "shop_path.conf:/etc/app", "/etc/app/a=1")]
    [TestCase("./conf:/etc/app", "conf/a.conf.template=1", "shop_path.conf:/etc/app", "/etc/app/a.conf.template=1")]
    [TestCase("./conf:/etc/app/templates", "conf/a.conf.template=1", "", "/etc/app/templates/a.conf.template=1")]
    [TestCase("./conf:/etc/app", "conf/mail.tmpl=1", "", "/etc/app/mail.tmpl=1")]
    [TestCase("./a.conf.j2:/etc/a.conf.j2", "a.conf.j2=1", "", "/etc/a.conf.j2=1")]
    [TestCase("./data:/d", "", "shop_path.data:/d", "")]
    [TestCase("./data:/d", "data/.gitkeep=", "shop_path.data:/d", "")]
    [TestCase("./data:/d", "data/a=1", "shop_path.data:/d", "/d/a=1")]
    [TestCase("./acme:/a", "acme=", "shop_file.acme/acme:/a", "/a=")]
    [TestCase("./data/wal:/w:ro ./data:/d", "", "shop_path.data/wal:/w:ro shop_path.data:/d", "")]
    [TestCase("./data:/all:ro ./data/db:/d", "data/a=1", "shop_path.data.db:/all/db:ro shop_path.data.db:/d", "/all/a=1")]
    public async Task Paths_become_uploads_and_volumes_that_another_checkout_does_not_change(
        string volumes, string local, string mounts, string files)
    {
        await DeployAsync(volumes, local);
        Assert.That((Mounts, Files), Is.EqualTo((mounts, files)));
        await DeployAsync(volumes, local);
        await DeployAsync(volumes, local: "");
        Assert.That(App.Revision, Is.EqualTo(1));
    }

    [TestCase("./conf:/c:ro ./x:/x")]
    [TestCase("./conf:/c ./x:/x")]
    public async Task Changed_files_arrive_in_one_revision(string volumes)
    {
        await DeployAsync(volumes, "conf/a=1 conf/b=1 x=1");
        await DeployAsync(volumes, "conf/a=2 x=2");
        Assert.That((App.Revision, Files), Is.EqualTo((2, "/c/a=2 /x=2")));
    }

    [Test]
    public async Task Paths_that_are_treated_alike_share_one_note() => Assert.That(
        await DeployAsync("./a:/a ./b:/b ./c:/c ./d:/d", "a=1 c=1"),
        Does.Contain("add :rw.\n  ./a\n  ./c\n").And.Contain("volumes:\n  ./b -> shop_path.b\n  ./d -> shop_path.d\n"));

    [Test]
    public async Task A_volume_that_started_empty_gets_no_files_from_another_laptop()
    {
        await DeployAsync("./data:/etc/d", "");
        Assert.That(await DeployAsync("./data:/etc/d", "data/app.db=1"), Does.Contain("the local files in ./data are not sent"));
        Assert.That(await DeployAsync("./data:/etc/d", $"data/a={Oversized}"), Does.Contain("keeps its data"));
        Assert.That(App.Revision, Is.EqualTo(1));
    }

    [TestCase("./data:/d", "", "data/app.db", "app.db", true)]
    [TestCase("./data:/d", "data/in/app.db=", "data/in/app.db", "in/app.db", false)]
    [TestCase("./app.db:/d:rw", "app.db=", "app.db", "app.db", false)]
    [TestCase("./app.db:/d:rw", "app.db=", "app.db", "app.db", true)]
    public async Task Files_that_a_volume_would_not_take_are_not_stored(
        string volumes, string first, string local, string inVolume, bool isRemoved)
    {
        await DeployAsync(volumes, first);
        File.WriteAllText(Path.Join(await CreateVolumeAsync(), inVolume), "production");
        if (isRemoved)
            await RemoveStackAsync();
        foreach (var content in (string[])["private", "changed"])
            Assert.That(await DeployAsync(volumes, $"{local}={content}"), Does.Contain("are not sent"));
        var stored = _host.State.Secrets.Values.SelectMany(secret => FileBundle.Unpack(secret.Data.ToArray()));
        Assert.That(stored.Sum(entry => entry.Content.Length), Is.Zero);
        Assert.That(App.Revision, Is.EqualTo(1));
    }

    [Test]
    public async Task A_volume_without_the_data_of_a_task_gets_the_files([Values("site/a=", "site/a=1")] string first, [Values] bool isRemoved)
    {
        await DeployAsync("./site:/s", first);
        await CreateVolumeAsync();
        if (isRemoved)
            await RemoveStackAsync();
        await DeployAsync("./site:/s", "site/a=2");
        Assert.That(Files, Is.EqualTo("/s/a=2"));
    }

    [TestCase("site/a=", 4, "/s/a=")]
    [TestCase("site/a=1", 0, "/s/a=2")]
    public async Task Without_its_node_only_a_volume_that_had_files_gets_new_ones(string first, int exitCode, string files)
    {
        await DeployAsync("./site:/s", first);
        var unreachable = _host.Context.Manager;
        await CreateVolumeAsync();
        _host.Context.Manager = unreachable;
        var outcome = await RunAsync("./site:/s", "site/a=2");
        Assert.That((outcome.ExitCode, Files), Is.EqualTo((exitCode, files)), outcome.Error);
        await DeployAsync("./site:/s", first);
    }

    [Test]
    public async Task Files_deleted_from_a_read_only_folder_are_deleted_in_the_tasks([Values("./conf:/c:ro", "./conf:/etc/c")] string volumes)
    {
        await DeployAsync(volumes, "conf/a=1");
        Assert.That(await DeployAsync(volumes, ""), Does.Contain("keep the files"));
        Assert.That(Files, Does.EndWith("/c/a=1"));
        await DeployAsync(volumes, "conf/.gitkeep=");
        Assert.That((Mounts, Files), Is.EqualTo(("", "")));
        await DeployAsync(volumes, "conf/b=2");
        Assert.That(Files, Does.EndWith("/c/b=2"));
    }

    [Test]
    public async Task Adding_ro_turns_a_volume_into_an_upload_and_removing_it_returns_to_the_volume([Values("", "site/a=1")] string first)
    {
        await DeployAsync("./site:/s", first);
        Assert.That(await DeployAsync("./site:/s:ro", "site/a=2"), Does.Contain("Volume shop_path.site keeps what tasks wrote"));
        Assert.That((Mounts, Files), Is.EqualTo(("", "/s/a=2")));
        await _host.ApplyAsync(Change.Create(new Volume { Id = "0123456789", Name = "shop_path.site", EngineName = "shop_path.site", NodeId = FakeNode.Id }));
        Assert.That(await DeployAsync("./site:/s:ro", ""), Does.Contain("keep the files"));
        Assert.That(Mounts, Is.Empty);
        Assert.That(await DeployAsync("./site:/s", ""), Does.Contain("./site -> volume shop_path.site"));
        Assert.That(Mounts, Is.EqualTo("shop_path.site:/s"));
    }

    [TestCase("./data:/d", "../data:/d")]
    [TestCase("../data:/d", "./data:/d")]
    [TestCase(".:/d", "..:/d")]
    [TestCase("./data:/d ./data/wal:/w", "../data:/d ../data/wal:/w")]
    [TestCase("./16/data:/d", "./17/data:/d")]
    public async Task Another_path_in_another_checkout_does_not_abandon_the_data(string before, string after)
    {
        await DeployAsync(before, "");
        var (mounts, outcome) = (Mounts, await RunAsync(after, ""));
        Assert.That((outcome.ExitCode, outcome.Error.Contains("x-swarmnet-volume"), Mounts), Is.EqualTo((4, true, mounts)));
    }

    [Test]
    public async Task A_moved_path_is_read_from_its_new_place()
    {
        _folder = "checkout";
        await DeployAsync("./data:/d", "data/a=1");
        _folder = "checkout/deploy";
        await DeployAsync("../data:/d", "../data/a=2");
        Assert.That((Mounts, Files), Is.EqualTo(("shop_path.data:/d", "/d/a=2")));
    }

    [Test]
    public async Task A_read_only_path_takes_the_place_of_a_volume_without_a_key()
    {
        await DeployAsync("./data:/d", "");
        await DeployAsync("./site:/d:ro", "site/a=1");
        Assert.That((Mounts, Files), Is.EqualTo(("", "/d/a=1")));
    }

    [Test]
    public async Task A_moved_path_of_a_removed_stack_does_not_start_empty([Values("../data:/d", "./app/data:/d")] string volumes)
    {
        await _host.ApplyAsync(Change.Create(new Volume { Id = "0123456789", Name = "shop_path.data", EngineName = "shop_path.data", NodeId = FakeNode.Id }));
        Assert.That((await RunAsync(volumes, "")).Error, Does.Contain("x-swarmnet-volume: shop_path.data\n"));
        Assert.That(_host.State.Services, Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task Another_umask_replaces_no_task([Values("022", "002", "077")] string first, [Values("022", "002", "027")] string second)
    {
        _umask = Convert.ToInt32(first, 8);
        await DeployAsync("./conf:/c:ro ./b:/c/b", "conf/x/a=1 b=2");
        _umask = Convert.ToInt32(second, 8);
        await DeployAsync("./conf:/c:ro ./b:/c/b", "conf/x/a=1 b=2");
        Assert.That(App.Revision, Is.EqualTo(1));
        await DeployAsync("./conf:/c:ro ./b:/c/b", "conf/x/a=3 b=2");
        Assert.That(Files, Does.Contain("/c/x/a=3"));
    }

    [TestCase("600", "644"), TestCase("644", "600"), TestCase("664", "644"), TestCase("644", "755")]
    public async Task A_changed_mode_is_deployed(string before, string after)
    {
        await DeployAsync("./a:/a", $"a=1={before}");
        await DeployAsync("./a:/a", $"a=1={after}");
        var entry = FileBundle.Unpack(_host.State.Secrets[Container.Secrets.Single().Id.Value].Data.ToArray()).Single();
        Assert.That(Convert.ToString((int)entry.Mode, 8), Is.EqualTo(after));
    }

    [TestCase("./data/db:/d:ro", "shop_path.data.db:/d:ro")]
    [TestCase("./data/db/x:/d", "shop_path.data.db/x:/d")]
    [TestCase("./data:/d", "shop_path.data:/d shop_path.data.db:/d/db")]
    public async Task The_volume_of_a_removed_stack_stays_visible_through_any_path(string volumes, string mounts)
    {
        const string Name = "shop_path.data.db";
        await _host.ApplyAsync(Change.Create(new Volume { Id = "0123456789", Name = Name, EngineName = Name, NodeId = FakeNode.Id }));
        await DeployAsync(volumes, "");
        Assert.That(Mounts, Is.EqualTo(mounts));
    }

    [TestCase("./data:/d", "/srv/shop/data:/d")]
    [TestCase("./data:/new ./data/wal:/w ./other:/o", "/srv/shop/data:/new /srv/shop/data/wal:/w shop_path.other:/o")]
    [TestCase("./data/wal:/w", "/srv/shop/data/wal:/w")]
    public async Task A_path_that_a_release_mounted_stays(string volumes, string mounts)
    {
        _user = await _host.CreateUserAsync("root", "admin");
        Expect(201, await _host.PostAsync("/services/create", $$"""
            {"Name":"shop_app","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":
             {"Image":"app","Mounts":[{"Type":"bind","Source":"/srv/shop/data","Target":"/d"}]} } }
            """));
        await DeployAsync(volumes, "data/a=1");
        Assert.That((Mounts, Files), Is.EqualTo((mounts, "")));
        Assert.That(await DeployAsync(volumes, "data/a=2"), Does.Contain("local changes to these paths are not deployed"));
    }

    [Test]
    public async Task An_older_client_cannot_hide_the_volume_with_a_bind_mount([Values("-d", "--dry-run")] string flag)
    {
        await DeployAsync("./data:/d", "");
        var outcome = await _host.RunLineAsync($"service update {flag} --mount-add type=bind,src=/srv/shop/data,dst=/d shop_app");
        Assert.That(outcome.Error, Does.Contain("./data is in volume shop_path.data"));
        Assert.That(App.Revision, Is.EqualTo(1));
    }

    [TestCase("./conf:/c:ro", "shop_app", "/home/ann/shop/conf", "/c", 409)]
    [TestCase("./conf:/c:ro", "shop_renamed", "/home/ann/shop/conf", "/c", 409)]
    [TestCase("./data:/d", "shop_renamed", "/home/ann/shop/data", "/d", 409)]
    [TestCase("./data:/d", "shop_app", "/home/ann/shop/data/", "/elsewhere", 409)]
    [TestCase(".:/c:ro", "shop_app", "/home/ann/shop", "/c", 409)]
    [TestCase("./data:/d", "shop_other", "/var/log", "/d", 201)]
    public async Task An_older_client_cannot_replace_a_project_path(string volumes, string service, string source, string target, int status)
    {
        await DeployAsync(volumes, "conf/a=1");
        var route = service == App.Spec.Name ? $"{service}/update?version={App.Meta.Version}" : "create";
        Expect(status, await _host.PostAsync($"/services/{route}", $$"""
            {"Name":"{{service}}","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":
             {"Image":"app","Mounts":[{"Type":"bind","Source":"{{source}}","Target":"{{target}}"}]} } }
            """));
    }

    [Test]
    public async Task The_file_can_replace_an_upload_with_a_host_path()
    {
        _user = await _host.CreateUserAsync("root", "admin");
        await DeployAsync("./conf:/c:ro", "conf/a=1");
        await DeployAsync("/srv/conf:/c:ro", "");
        Assert.That(Mounts, Is.EqualTo("/srv/conf:/c:ro"));
    }

    [Test]
    public async Task An_oversized_path_is_refused()
    {
        var large = $"data/a={Oversized}";
        var before = _host.State.Index;
        Assert.That((await RunAsync("./data:/d", large)).Error, Does.Contain("./data cannot be uploaded: it exceeds the limit of 500 KiB"));
        Assert.That(_host.State.Index, Is.EqualTo(before));
        await DeployAsync("./data:/d", "data/a=1");
        Assert.That((await RunAsync("./data:/d", large)).Error, Does.Contain("./data cannot be uploaded"));
        Assert.That(App.Revision, Is.EqualTo(1));
    }

    [TestCase("./static:/s:ro", "")]
    [TestCase("./static:/s", "")]
    [TestCase("./static:/s:ro", "static/a=small")]
    public async Task An_oversized_path_stays_a_bind_mount_if_a_node_has_it(string mount, string earlier)
    {
        _user = await _host.CreateUserAsync("root", "admin");
        if (earlier.Length > 0)
            await DeployAsync(mount, earlier);
        LetNodesReport(HostPaths.Examine); // the node sees the client's files
        var warnings = await DeployAsync($"{mount} ./conf:/c:ro", $"static/a={Oversized} conf/b=1");
        Assert.That(warnings, Does.Contain("./static is not uploaded").And.Contain("These nodes have one: manager1"));
        Assert.That(Container.Mounts.Single(), Has.Property("Type").EqualTo(MountType.Bind).And.Property("Source").EndsWith("/static"));
        Assert.That(Files, Is.EqualTo("/c/b=1"));
    }

    [TestCase("admin", false, "./static:/s:ro")]
    [TestCase("deployer", true, "./static:/s:ro")]
    [TestCase("admin", true, ".:/app:ro ./data:/d")]
    [Category("Slow")]
    public async Task An_oversized_path_is_refused_without_a_copy_that_may_be_mounted(string role, bool nodeHasIt, string mounts)
    {
        _user = await _host.CreateUserAsync("builder", role);
        await DeployAsync("./data:/d", "data/a=1");
        LetNodesReport(_ => new PathReport { HasAll = nodeHasIt });
        var before = _host.State.Index;
        Assert.That((await RunAsync(mounts, $"static/a={Oversized}")).Error, Does.Contain("cannot be uploaded"));
        Assert.That(_host.State.Index, Is.EqualTo(before));
    }

    [Test]
    public void An_empty_folder_on_a_node_is_no_copy()
    {
        Assert.That(HostPaths.Examine([_home]).HasAll, Is.False);
        File.WriteAllText(Path.Join(_home, "a"), "");
        Assert.That(HostPaths.Examine([_home, Path.Join(_home, "a")]).HasAll, Is.True);
        Assert.That(HostPaths.Examine([_home, Path.Join(_home, "b")]).HasAll, Is.False);
    }

    [Test]
    public async Task Similar_paths_get_different_volumes()
    {
        var deep = new string('x', 70);
        await DeployAsync($"./a/b:/1 ./a.b:/2 ./a-b:/3 ./A/b:/4 ../a/b:/5 ./{deep}1:/6 ./{deep}2:/7", "");
        Assert.That(Container.Mounts.Select(mount => mount.Source.ToLowerInvariant()), Is.Unique.And.All.Match("^shop_path[-.a-z0-9]{1,55}$"));
    }

    /// <summary>Creates the service's volume with its upload, as the node does when the first task starts.</summary>
    /// <returns>its directory</returns>
    private async Task<string> CreateVolumeAsync()
    {
        var (mount, directory) = (Container.Mounts.Single(), Directory.CreateDirectory(Path.Join(_home, "volume")).FullName);
        foreach (var secret in Container.Secrets)
        {
            var entries = FileBundle.Unpack(_host.State.Secrets[secret.Id.Value].Data.ToArray());
            if (mount.Volume?.Subpath is [_, ..] name)
                entries = [entries.Single() with { Name = name }];
            Assert.That(new VolumePopulator(directory, entries).Apply(0, 0));
        }
        await _host.ApplyAsync(Change.Create(
            new Volume { Id = "0123456789", Name = mount.Source, EngineName = mount.Source, NodeId = FakeNode.Id, IsCreated = true }));
        _host.Context.Manager = _host.Context.Manager! with
        {
            Streams = new ScriptedNodes((_, request, stream) =>
                ScriptedNodes.SendAsync(stream, UploadExaminer.Examine(directory, (UploadStreamRequest)request))),
        };
        return directory;
    }

    private async Task RemoveStackAsync()
    {
        var outcome = await _user.RunLineAsync("stack rm shop");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
    }

    private void LetNodesReport(Func<IEnumerable<string>, PathReport> examine) => _host.Context.Manager = _host.Context.Manager! with
    {
        Streams = new ScriptedNodes((_, request, stream) => ScriptedNodes.SendAsync(stream, examine(((PathStreamRequest)request).Paths))),
    };

    /// <returns>the warnings</returns>
    private async Task<string> DeployAsync(string volumes, string local)
    {
        var outcome = await RunAsync(volumes, local);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }

    private Task<CliOutcome> RunAsync(string volumes, string local)
    {
        var folder = Directory.CreateDirectory(Path.Join(_home, _folder ?? $"{Path.GetRandomFileName()}/project")).FullName;
        File.WriteAllText(
            Path.Join(folder, "compose.yaml"),
            $"services: {{app: {{image: app, volumes: ['{string.Join("', '", volumes.Split(' '))}']}}}}");
        Dictionary<string, int> modes = [];
        foreach (var parts in local.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(file => file.Split('=')))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Join(folder, parts[0]))!);
            File.WriteAllText(Path.Join(folder, parts[0]), parts[1]);
            if (parts is [var name, _, var mode])
                modes[Path.Join(folder, name)] = Convert.ToInt32(mode, 8);
        }
        foreach (var path in Directory.EnumerateFileSystemEntries(folder, "*", SearchOption.AllDirectories))
            File.SetUnixFileMode(
                path, (UnixFileMode)modes.GetValueOrDefault(path, (File.Exists(path) ? 0b110_110_110 : 0b111_111_111) & ~_umask));
        return _user.RunLineAsync(
            "stack deploy -d --resolve-image never shop", context => context with { Folder = folder, ReadFile = File.ReadAllBytes });
    }
}
