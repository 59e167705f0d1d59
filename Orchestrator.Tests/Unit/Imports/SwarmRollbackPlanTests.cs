using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Contracts;
using static Orchestrator.Tests.Unit.Imports.TwoClusters;

namespace Orchestrator.Tests.Unit.Imports;

public sealed class SwarmRollbackPlanTests
{
    private static SwarmRollbackPlan Plan(TwoClusters clusters) => new(clusters.Scene, ["shop"]);

    private static string Constraints(TwoClusters clusters) =>
        string.Join("; ", Plan(clusters).Services[0].Constraints(clusters.OldNodes));

    private static TwoClusters Moved(MountDto? mount = null, Action<ServiceSpecDto>? change = null)
    {
        var clusters = new TwoClusters();
        clusters.Add("shop_db", "b", mount ?? Volume("data"), change);
        clusters.CutOver(CutoverPhase.Moved, "shop");
        return clusters;
    }

    [Test]
    public void Swarm_starts_the_database_where_its_volume_is_now()
    {
        var clusters = Moved();
        Assert.That(Constraints(clusters), Is.EqualTo("node.id==old-b"));
        clusters.Bind("data", "c");
        Assert.That(Constraints(clusters), Is.EqualTo("node.id==old-c"));
        Assert.That(Open(Plan(clusters).Findings), Is.Empty);
    }

    [Test]
    public void A_binding_from_an_earlier_cutover_is_ignored_until_the_data_is_handed_over()
    {
        var clusters = new TwoClusters();
        clusters.Bind("data", "c");
        clusters.Add("shop_db", "b", Volume("data"));
        clusters.CutOver(CutoverPhase.Stopping, "shop");
        Assert.That(Constraints(clusters), Is.EqualTo("node.id==old-b"));
    }

    [Test]
    public void Data_that_Swarm_cannot_use_blocks_the_rollback()
    {
        var clusters = Moved(change: spec => spec.TaskTemplate!.Placement!.Constraints = ["node.role==worker"]);
        clusters.Bind("data", "a");
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("node.role==worker excludes"));
        clusters.Bind("data", "b", "data-1234");
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("Swarm would mount data"));
        clusters.Bind("data", "c");
        clusters.OldNodes[2].Spec.Availability = "drain";
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("not ready and active"));
        clusters.OldNodes.RemoveAt(2);
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("not in the old swarm"));
        clusters.Bind("data", "b");
        clusters.Volumes.Clear();
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("no longer exists"));
    }

    [Test]
    public void Another_writer_in_swarmnet_blocks_the_rollback()
    {
        var clusters = Moved();
        clusters.New.Volumes[0].Copies[0].UsedBy = ["shop_db.1", "backup.1"];
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("backup.1 uses it"));
    }

    [Test]
    public void A_bind_mount_returns_to_the_host_of_its_last_task()
    {
        var clusters = Moved(new MountDto { Type = "bind", Source = "/srv/db", Target = "/data" });
        var task = new TaskDto
        {
            ServiceId = "new-shop_db", Slot = 1, NodeId = "new-c", Status = new() { ContainerStatus = new() { ContainerId = "x" } },
        };
        clusters.New = clusters.New with { Tasks = [task] };
        clusters.Specs["shop_db"] = Plan(clusters).Services[0].Record.Store(clusters.Specs["shop_db"]);
        clusters.New = clusters.New with { Tasks = [], Services = [] };
        Assert.That(Constraints(clusters), Is.EqualTo("node.id==old-c"));
    }

    [Test]
    public void The_tasks_of_a_removed_service_are_awaited_after_an_interruption()
    {
        var clusters = Moved();
        clusters.Specs["shop_db"] = Plan(clusters).Services[0].Record.Store(clusters.Specs["shop_db"]);
        var task = new TaskDto { Id = "t", ServiceId = "new-shop_db", NodeId = "new-b", Status = new() { State = "starting" } };
        clusters.New = clusters.New with { Tasks = [task], Services = [] };
        Assert.That(Plan(clusters).RemainingSwarmnetTasks(clusters.Scene.New).Single().Text, Is.EqualTo("task t on b has not ended"));
        clusters.NewNodes[1].Status.State = "down";
        clusters.Reached.Remove("b");
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("--assume-down b"));
    }

    [Test]
    public void Slots_with_their_own_volumes_return_one_by_one()
    {
        var clusters = new TwoClusters();
        clusters.Add("shop_etcd", "cac", Volume("data-{{.Task.Slot}}"));
        clusters.CutOver(CutoverPhase.Moved, "shop");
        var step = Plan(clusters).Services.Single();
        Assert.That((step.IsPerSlot, string.Join(' ', step.Record.SlotNodes)), Is.EqualTo((true, "old-c old-a old-c")));
        Assert.That(Constraints(clusters), Is.EqualTo("node.id!=old-b"));
        clusters.Tasks.Add(new() { ServiceId = "shop_etcd", Slot = 2, NodeId = "old-a", DesiredState = "running" });
        Assert.That(step.MisplacedSlot(clusters.Scene.Old), Is.Null);
        clusters.Tasks[0].NodeId = "old-c";
        Assert.That(step.MisplacedSlot(clusters.Scene.Old), Is.EqualTo("Swarm put slot 2 on c, but its data is on a"));
    }

    [TestCase("ac", 1)]
    [TestCase("aac", null)]
    public void Replicas_with_a_copy_each_return_to_separate_nodes(string hosts, int? limit)
    {
        var clusters = new TwoClusters();
        var original = clusters.Add("shop_db", hosts, Volume("data")).ToJsonString();
        clusters.CutOver(CutoverPhase.Moved, "shop");
        var step = Plan(clusters).Services.Single();
        var spec = step.Record.Constrain(clusters.Specs["shop_db"], [], perNode: step.MaxPerNode);
        Assert.That((int?)spec["TaskTemplate"]!["Placement"]!["MaxReplicas"], Is.EqualTo(limit));
        Assert.That(step.Record.Restore(spec).ToJsonString(), Is.EqualTo(original));
    }

    [Test]
    public void A_writer_without_a_task_blocks_the_rollback()
    {
        var clusters = Moved();
        var spec = new ServiceSpecDto { Name = "nightly", TaskTemplate = new() { ContainerSpec = new() { Mounts = [Volume("data")] } } };
        clusters.New = clusters.New with { Services = [.. clusters.New.Services, new() { Id = "job", Spec = spec }] };
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("nightly uses it"));
    }

    [Test]
    public void A_newer_image_must_be_accepted()
    {
        var clusters = Moved();
        clusters.New.Services[0].Spec.TaskTemplate!.ContainerSpec!.Image = "app:2";
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.StartWith("needs --accept changed"));
    }

    [Test]
    public void A_service_that_was_never_cut_over_is_left_alone()
    {
        var clusters = Moved();
        clusters.Add("shop_db", "b");
        Assert.That(Plan(clusters).ServicesToRemove, Is.Empty);
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("both may be running"));
    }

    [Test]
    public void Another_cluster_cannot_roll_back()
    {
        var clusters = Moved();
        clusters.New.Swarm.Id = "other";
        Assert.That(Open(Plan(clusters).Findings).Single(), Does.Contain("another swarmnet cluster"));
    }
}
