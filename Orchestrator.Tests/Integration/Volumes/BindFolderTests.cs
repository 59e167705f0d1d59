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
