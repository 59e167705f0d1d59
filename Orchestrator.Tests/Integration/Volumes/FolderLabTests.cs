using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>A Compose project that keeps its data in folders of host 1.</summary>
[Category("Lab"), NonParallelizable]
internal sealed class FolderLabTests : ManualTests
{
    private const string Deploy = "swarmnet stack deploy -q --resolve-image never shop";

    [Test]
    public async Task Folders_are_restored_in_place_move_and_return()
    {
        await LabTools.RequireAsync("restic");
        await StartClusterAsync(hosts: 2);
        await RunAsync($$"""
            mkdir -p shop/data/disk; cd shop; echo one >app.conf; mount -t tmpfs none data/disk; touch data/disk/other
            echo pass | swarmnet secret create restic -
            echo 'services: {app: {image: "busybox:local", init: true, restart: always, volumes: ["./app.conf:/app.conf:ro",
              {type: bind, source: ./data, target: /data, x-swarmnet-backup: {repository: {{Repository}}, password-secret: restic} }] } }
            secrets: {restic: {external: true} }' >compose.yaml
            {{Deploy}}
            swarmnet exec shop_app sh -c 'echo saved >/data/row'
            """);
        Assert.That(await RunAsync("swarmnet volume backup ./shop/data 2>&1"), Does.Match("leaves out what is mounted at .*/data/disk"));
        Assert.That((await TryAsync("swarmnet volume restore ./shop/data")).Errors, Does.Contain("is a mount point"));
        await RunAsync("umount shop/data/disk; echo newer >shop/data/row; swarmnet volume restore ./shop/data");
        Assert.That(await RunAsync("cat shop/data/row shop/data.swarmnet-*/row; ls shop/data/disk"), Is.EqualTo("saved\nnewer"));
        await AwaitAsync("swarmnet exec shop_app cat /data/row", "saved");

        await RunAsync("swarmnet node drain --move-volumes host1");
        await RunAsync($"cd shop; echo local >data/row; echo two >app.conf; {Deploy}");
        Assert.That(await RunAsync("swarmnet exec shop_app sh -c 'echo moved >>/data/row; cat /app.conf /data/row'"), Is.EqualTo("two\nsaved\nmoved"));

        await RunAsync("swarmnet node update --availability active host1; swarmnet volume move ./shop/data host1");
        Assert.That(await RunAsync("cat shop/data/row"), Is.EqualTo("saved\nmoved"));
    }

    [Test, Category("Long")]
    public async Task An_attachable_overlay_does_not_take_the_name_of_an_engines_network()
    {
        await StartClusterAsync(hosts: 2);
        await Lab.DockerAsync(2, "network", "create", "proxy");
        Assert.That((await TryAsync("swarmnet network create -d overlay --attachable proxy")).Errors, Does.Contain("node host2 has a network proxy"));
        var deployment = await TryAsync("""
            echo '{services: {app: {image: "busybox:local", networks: [proxy]}}, networks: {proxy: {name: proxy, attachable: true}}}' |
              swarmnet stack deploy -d --resolve-image never -c - shop
            """);
        Assert.That(deployment.Errors, Does.Contain("node host2 has a network proxy"));
        await RunAsync("swarmnet network create -d overlay proxy");
    }
}
