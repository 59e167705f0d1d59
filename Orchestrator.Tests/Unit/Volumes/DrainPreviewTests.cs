namespace Orchestrator.Tests.Unit.Volumes;

public sealed class DrainPreviewTests
{
    private const string Named = "--mount source=data,target=/named";
    private const string Folder = "--mount type=bind,source=/srv/app,target=/folder";

    [TestCase("", true, "", "would move to another node, with its data", true)]
    [TestCase(Named, true, "", "cannot move, because its data is on this node", false)]
    [TestCase(Named, false, "--move-volumes", "would move to another node, with its data", true)]
    [TestCase($"{Named} {Folder}", false, "--move-volumes", "cannot move its data: path /srv/app moves only by name", false)]
    [TestCase(Folder, false, "--move-volumes", "cannot move its data: path /srv/app moves only by name", false)]
    [TestCase(Folder, false, "", "cannot move, because its data is on this node", false)]
    public async Task The_preview_says_what_the_drain_then_does(string mounts, bool hasImageVolume, string flag, string outcome, bool moves)
    {
        var moving = new MovingCluster();
        await using var shop = await CommandCluster.StartAsync(moving.Cluster);
        shop.ReportPaths(_ => new PathReport { OnLocalDisk = true });
        shop.Cluster.ImageVolumesOf = (_, _) => hasImageVolume && !moving.State.Volumes.Values.Any(copy => copy.Owner is not null)
            ? [new() { Path = "/data", EngineName = new('a', 64), IsWritten = true }]
            : [];
        await shop.SucceedAsync($"service create -d --no-resolve-image --name shop_app {mounts} app");
        var node = shop.NodesOf("app");

        var preview = await shop.RunAsync($"node drain --dry-run {flag} {node}");
        Assert.That(preview.Out, Does.Contain(outcome), preview.Error);

        await shop.RunAsync($"node drain -d {flag} {node}");
        moving.Run();
        Assert.That(shop.NodesOf("app").Replace(node, "", StringComparison.Ordinal), Has.Length.EqualTo(moves ? 1 : 0));
    }
}
