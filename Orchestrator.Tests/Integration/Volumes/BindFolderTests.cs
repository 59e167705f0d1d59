namespace Orchestrator.Tests.Integration.Volumes;

internal sealed class BindFolderTests
{
    [Test]
    public async Task A_deployment_creates_a_missing_project_folder_only_when_it_is_first_mounted()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        var project = Directory.CreateDirectory(Path.Combine(daemon.Scratch, "project")).FullName;
        await File.WriteAllTextAsync($"{project}/compose.yaml", $$"""
            services:
              db:
                image: db
                network_mode: host
                deploy: {replicas: 0}
                volumes: ["./new:/a", "{{daemon.Scratch}}/outside:/b", {type: bind, source: ./long, target: /c}]
            """);
        string[] deploy = ["stack", "deploy", "-d", "--resolve-image", "never", "-c", $"{project}/compose.yaml", "shop"];

        (await daemon.SwarmnetAsync(deploy)).Succeeded();
        Assert.That(Directory.GetDirectories(project), Is.EqualTo(new[] { $"{project}/new" }));
        Assert.That($"{daemon.Scratch}/outside", Does.Not.Exist);

        Directory.Delete($"{project}/new");
        (await daemon.SwarmnetAsync(deploy)).Succeeded();
        Assert.That(Directory.GetDirectories(project), Is.Empty, "the data may be on another node");
    }

    [TestCase("To keep", "first", true), TestCase("To switch", "second", true), TestCase("To switch", "second", false)]
    public async Task A_copied_project_with_data_is_refused_and_each_way_forward_works(string way, string expected, bool isBound)
    {
        await using var shop = await Checkouts.StartAsync(isBound: isBound);
        Directory.CreateDirectory($"{shop.Root}/first/pg.unused");
        shop.Write("second", "pg/wal/1", "conf/1");
        var refused = await shop.DeployAsync("second");
        Assert.That((refused.ExitCode, await shop.SourcesAsync()), Is.EqualTo((4, "first/pg first/conf first/pg/wal")), refused.Errors);

        var command = refused.Errors.Split('\n').Single(line => line.Contains(way, StringComparison.Ordinal)).Split("again: ")[1];
        using var shell = System.Diagnostics.Process.Start("sh", ["-ec", command]);
        await shell.WaitForExitAsync();
        (await shop.DeployAsync("second")).Succeeded();
        Assert.That(await shop.SourcesAsync(), Is.EqualTo($"{expected}/pg second/conf {expected}/pg/wal"));
    }

    [Test]
    public async Task A_new_release_folder_is_used_if_nothing_has_changed_the_old_one([Values] bool usesDocker)
    {
        await using var shop = await Checkouts.StartAsync(isWritten: false);
        shop.Write("second", "pg/wal/1", "conf/1");
        (await (usesDocker ? shop.DeployWithDockerAsync("second") : shop.DeployAsync("second"))).Succeeded();
        Assert.That(await shop.SourcesAsync(), Is.EqualTo("second/pg second/conf second/pg/wal"));
    }

    [Test]
    public async Task A_moved_project_uses_its_new_folder([Values] bool leavesLink)
    {
        await using var shop = await Checkouts.StartAsync();
        Directory.Move($"{shop.Root}/first", $"{shop.Root}/second");
        if (leavesLink)
            Directory.CreateSymbolicLink($"{shop.Root}/first", "second");
        (await shop.DeployAsync("second")).Succeeded();
        Assert.That(await shop.SourcesAsync(), Is.EqualTo("second/pg second/conf second/pg/wal"));
    }

    [Test]
    public async Task A_copied_project_keeps_the_folders_of_a_template()
    {
        await using var shop = await Checkouts.StartAsync("./pg/{{.Task.Slot}}");
        shop.Write("second", "pg/1/1", "conf/1");
        (await shop.DeployAsync("second")).Succeeded();
        Assert.That(await shop.SourcesAsync(), Does.StartWith("first/pg/{{"));
    }

    [Test]
    public async Task The_managers_refuse_a_copy_from_Dockers_client_but_accept_a_moved_project()
    {
        await using var shop = await Checkouts.StartAsync();
        shop.Write("second", "pg/wal/1", "conf/1");
        Assert.That((await shop.DeployWithDockerAsync("second")).Errors, Does.Contain("has data too"));
        Directory.Move($"{shop.Root}/first/pg", $"{shop.Root}/first/old");
        (await shop.DeployWithDockerAsync("second")).Succeeded();
        Assert.That(await shop.SourcesAsync(), Does.Contain("second/pg ").And.Not.Contain("first/pg"));
    }

    [Test]
    public async Task A_second_checkout_on_the_node_gets_no_empty_data_folder()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        await daemon.InitAsync();
        var (first, second) = ($"{daemon.Scratch}/first", $"{daemon.Scratch}/second");
        await DeployAsync(first);
        var node = (await daemon.SwarmnetAsync("node", "ls", "-q")).Succeeded();
        (await daemon.SwarmnetAsync("volume", "reset", "--node", node, first)).Succeeded();

        Assert.That(await DeployAsync(second), Does.Contain($"{first}/pg"));
        Assert.That($"{second}/pg", Does.Not.Exist);

        await File.WriteAllTextAsync($"{Directory.CreateDirectory($"{second}/pg").FullName}/.gitkeep", "");
        Assert.That(await DeployAsync(second), Does.Contain($"{first}/pg"));

        Directory.Delete($"{second}/pg", recursive: true);
        Directory.Move($"{first}/pg", $"{second}/pg");
        Assert.That(await DeployAsync(second), Does.Contain($"{second}/pg"));

        async Task<string> DeployAsync(string folder)
        {
            var file = $"{Directory.CreateDirectory(folder).FullName}/compose.yaml";
            await File.WriteAllTextAsync(file, "services: {db: {image: db, network_mode: host, deploy: {replicas: 0}, volumes: ['./pg:/d']}}");
            (await daemon.SwarmnetAsync("stack", "deploy", "-d", "--resolve-image", "never", "-c", file, "shop")).Succeeded();
            return (await daemon.SwarmnetAsync("service", "inspect", "--format", "{{json .Spec}}", "shop_db")).Succeeded();
        }
    }
}
