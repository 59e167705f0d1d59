using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Tests.Unit.Backups;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class DataWarningTests
{
    private const string Create = "service create -d --no-resolve-image --name shop_db";
    private const string StartFirst = "order start-first";

    [TestCase("--update-order start-first --mount src=data,dst=/d", true)]
    [TestCase("--rollback-order start-first --mount src=data-{{.Task.Slot}},dst=/d", true)]
    [TestCase("--update-order start-first --mode global --mount type=bind,src=/srv/pg,dst=/d", true)]
    [TestCase("--update-order start-first --mount src=data,dst=/d,ro", false)]
    [TestCase("--update-order start-first --mount src=data-{{.Task.ID}},dst=/d", false)]
    [TestCase("--update-order start-first --mount type=bind,src=/run/app.sock,dst=/app.sock", false)]
    public async Task Start_first_gets_a_warning_if_two_tasks_would_write_to_the_same_files(string flags, bool warns)
    {
        await using var shop = await CommandCluster.StartAsync();
        Assert.That(await shop.SucceedAsync($"{Create} {flags} app"), warns ? Does.Contain(StartFirst) : Is.Empty);
    }

    [TestCase("service update -d --update-order start-first shop_db")]
    [TestCase("service rollback -d shop_db")]
    [TestCase("service rollback -d --to 1 shop_db")]
    public async Task Every_command_that_sets_start_first_warns(string command)
    {
        await using var shop = await CommandCluster.StartAsync();
        Assert.That(await shop.DeployAsync("db: volumes: ['./pg:/d'], deploy: {update_config: {order: start-first}}"), Does.Contain(StartFirst));
        Assert.That(await shop.SucceedAsync("service update -d --update-order stop-first shop_db"), Does.Not.Contain(StartFirst));
        Assert.That(await shop.SucceedAsync(command), Does.Contain(StartFirst));
    }

    [Test]
    public async Task The_first_command_in_the_advice_for_a_lost_node_is_the_restore([Values] bool isRemoved)
    {
        await using var shop = await CommandCluster.StartAsync();
        await shop.SucceedAsync("namespace create blue");
        shop.Cluster.Set(Availability.Pause, "a", "c");
        await shop.SucceedAsync($"{Create} --namespace blue --mount src=data,dst=/d app");
        shop.Cluster.Set(Availability.Active, "a", "c");
        shop.Cluster.Set(NodeState.Down, "b");
        if (isRemoved)
            await shop.SucceedAsync("node rm b");

        var explanation = (await shop.RunAsync("explain service --namespace blue shop_db")).Out;
        Assert.That(shop.Cluster.ReasonOf(shop.IdOf("db")).Split("swarmnet ")[1], Does.StartWith("node replace b;"));
        Assert.That(explanation.Split('\n').Where(line => line.Contains("volume reset", StringComparison.Ordinal)),
            Is.Not.Empty.And.All.Match("node replace b.*volume reset data --namespace blue"));
    }

    [Test]
    public async Task The_advice_for_a_drained_node_offers_a_move_before_an_empty_volume()
    {
        await using var shop = await CommandCluster.StartAsync();
        await shop.SucceedAsync($"{Create} --mount src=data,dst=/d app");
        string[] advice =
        [
            await shop.SucceedAsync($"node drain -d {shop.NodesOf("db")}"),
            shop.Cluster.ReasonOf(shop.IdOf("db")),
            VolumeDiagnosis.Of(shop.Cluster.State).Single().ToString(),
        ];
        Assert.That(advice, Is.All.Match("volume move data NODE.*volume reset data"));
    }

    [Test]
    public async Task A_drain_prints_the_commands_that_return_a_service_to_its_unbound_folder()
    {
        await using var shop = await CommandCluster.StartAsync();
        await shop.SucceedAsync("namespace create blue");
        shop.Cluster.Create("shop_db", new() { Type = MountType.Bind, Source = "/srv/pg", Target = "/d" }, change: spec => spec with { Namespace = "blue" });
        var home = shop.NodesOf("db");
        var warning = await shop.SucceedAsync($"node drain -d {home}");
        Assert.That(warning, Does.Contain("/srv/pg"));
        foreach (var command in warning.Split("swarmnet ").Skip(1))
            await shop.SucceedAsync(command.TrimEnd(' ', '&', '\n').Replace("scale shop", "scale -d shop", StringComparison.Ordinal));
        Assert.That(shop.NodesOf("db"), Is.Empty);
        shop.Cluster.Set(Availability.Active, home);
        Assert.That(shop.NodesOf("db"), Is.EqualTo(home));
    }

    [Test]
    public void A_stale_copy_that_was_deleted_through_Docker_is_no_longer_listed()
    {
        var rig = new BackupRig("data");
        rig.SetPolicy("data");
        rig.BackUp("data");
        rig.Restore("data");
        rig.Cluster.Report("a", _ => new() { IsFromBackup = true });
        rig.Cluster.Run(rounds: 1);
        Assert.That(rig.Cluster.Copies, Is.EquivalentTo(["data a", "data a stale"]));

        rig.Cluster.Report("a", _ => new());
        rig.Cluster.Run(rounds: 1);
        Assert.That(rig.Cluster.Copies, Has.Length.EqualTo(2), "the engine's disk may not be mounted");

        rig.Cluster.AddToEngine("a", rig.Active[0].EngineName, rig.Active[0].Id);
        rig.Cluster.Run(rounds: 1);
        Assert.That(rig.Cluster.Copies, Is.EqualTo(["data a"]));
    }
}
