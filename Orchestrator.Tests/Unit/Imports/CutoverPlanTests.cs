using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Contracts;
using static Orchestrator.Tests.Unit.Imports.TwoClusters;

namespace Orchestrator.Tests.Unit.Imports;

public sealed class CutoverPlanTests
{
    private static string Bindings(CutoverPlan plan) => string.Join(", ", plan.Bindings.Select(one => $"{one.Name} {one.Host}"));

    private static string Constraints(CutoverPlan plan) =>
        string.Join("; ", plan.Services[0].Spec.TaskTemplate!.Placement!.Constraints!);

    [Test]
    public void A_volume_is_bound_to_the_copy_that_the_running_task_uses()
    {
        var clusters = new TwoClusters();
        clusters.Copy("data", "a");
        clusters.Add("shop_db", "b", Volume("data"));
        var plan = clusters.Plan("shop");
        Assert.That((Bindings(plan), Constraints(plan)), Is.EqualTo(("data b", "")));
        Assert.That(Open(plan.Findings), Is.Empty);
    }

    [Test]
    public void Without_a_running_task_several_copies_need_a_choice()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "", Volume("data"));
        clusters.Copy("data", "a");
        Assert.That(Bindings(clusters.Plan("db")), Is.EqualTo("data a"));
        clusters.Reached.Remove("c");
        Assert.That(Open(clusters.Plan("db").Findings), Has.One.Contains("it may exist on c"));
        clusters.Copy("data", "b");
        Assert.That(Open(clusters.Plan("db").Findings), Has.One.Contains("it exists on a, b"));
        clusters.Choices["data"] = "b";
        Assert.That(Bindings(clusters.Plan("db")), Is.EqualTo("data b"));
        Assert.That(Open(clusters.Plan("db").Findings), Is.Empty);
    }

    [Test]
    public void A_choice_cannot_contradict_the_running_task()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.Choices["data"] = "a";
        Assert.That(Open(clusters.Plan("db").Findings), Has.One.Contains("Swarm uses the copy on b"));
    }

    [Test]
    public void A_replica_without_a_task_does_not_silently_get_the_copy_of_another()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "bc", Volume("data"));
        clusters.Tasks[1].Status.State = "failed";
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.Contain("db.2 has no running task").And.Contain("data=b"));
        clusters.Choices["data"] = "b";
        Assert.That(Open(clusters.Plan("db").Findings), Is.Empty);
    }

    [Test]
    public void A_running_job_outside_the_stack_is_a_second_writer()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.Add("restore", "b", Volume("data"), spec => spec.Mode = new() { ReplicatedJob = new() });
        clusters.Containers[1] = clusters.Containers[1] with { Volumes = [Volume("data")] };
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.Contain("restore.1 on b also writes"));
    }

    [TestCase(0, "blocked")]
    [TestCase(1, "blocked")]
    [TestCase(2, "needs --accept anonymous-volume")]
    [TestCase(-1, "needs --accept anonymous-volume")]
    public void An_anonymous_volume_needs_a_task_history_that_keeps_it(long limit, string expected)
    {
        var clusters = new TwoClusters();
        clusters.Old = clusters.Old with { TaskHistoryLimit = limit };
        clusters.Add("db", "b", Volume(null!));
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.StartWith(expected));
    }

    [Test]
    public void A_container_outside_swarmnet_may_have_an_anonymous_volume()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "c");
        clusters.NewNodes.RemoveAt(2);
        clusters.Containers.Clear();
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.Contain("anonymous-volume: service db: swarmnet cannot see"));
    }

    [TestCase("b", false, "node.hostname==b")]
    [TestCase("abc", false, "")]
    [TestCase("b", true, "")]
    public void A_network_volume_that_other_nodes_would_create_empty_keeps_the_service_on_its_host(
        string hosts, bool isInSpec, string constraints)
    {
        var clusters = new TwoClusters();
        var driver = new DriverDto { Name = "local", Options = new Dictionary<string, string> { ["type"] = "nfs" } };
        clusters.Volumes.AddRange(hosts.Select(host => new DockerVolumeCopy($"{host}", "data", driver)));
        clusters.Add("db", "b", Volume("data") with { VolumeOptions = isInSpec ? new() { DriverConfig = driver } : null });
        Assert.That(Constraints(clusters.Plan("db")), Is.EqualTo(constraints));
    }

    [Test]
    public void A_host_that_only_has_the_same_name_does_not_get_the_database()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.Containers.Clear();
        Assert.That(Open(clusters.Plan("db").Findings), Has.One.Contains("another host with the same name"));
    }

    [Test]
    public void A_container_identifies_a_host_with_another_name()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.OldNodes[1].Description.Hostname = "c";
        Assert.That(Bindings(clusters.Plan("db")), Is.EqualTo("data b"));
    }

    [Test]
    public void Each_slot_keeps_its_volume_unless_the_slots_have_a_gap()
    {
        var clusters = new TwoClusters();
        clusters.Add("etcd", "cab", Volume("data-{{.Task.Slot}}"));
        Assert.That(Bindings(clusters.Plan("etcd")), Is.EqualTo("data-1 c, data-2 a, data-3 b"));
        clusters.Tasks[2].Slot = 4;
        Assert.That(Open(clusters.Plan("etcd").Findings), Has.One.Contains("slot 4 has its own data"));
    }

    [Test]
    public void Replicas_with_a_copy_on_each_node_stay_on_those_nodes()
    {
        var clusters = new TwoClusters();
        clusters.Add("web", "ca", Volume("cache"));
        var plan = clusters.Plan("web");
        Assert.That((Bindings(plan), Constraints(plan)), Is.EqualTo(("", "node.hostname in (a, c)")));
        clusters.Bind("cache", "b");
        Assert.That(Open(clusters.Plan("web").Findings), Has.One.Contains("another record of it on b"));
    }

    [Test]
    public void Two_services_with_different_copies_of_one_name_are_blocked()
    {
        var clusters = new TwoClusters();
        clusters.Add("pg_primary", "a", Volume("data"));
        clusters.Add("pg_standby", "b", Volume("data"));
        Assert.That(Open(clusters.Plan("pg").Findings), Has.One.Contains("use different copies"));
    }

    [TestCase("/srv/db", false, "node.hostname==b")]
    [TestCase("/srv/db", true, "")]
    [TestCase("/var/run/docker.sock", false, "")]
    [TestCase("/etc/localtime", false, "")]
    public void A_writable_bind_mount_keeps_the_service_on_its_host(string path, bool isReadOnly, string constraints)
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", new MountDto { Type = "bind", Source = path, Target = "/data", ReadOnly = isReadOnly });
        Assert.That(Constraints(clusters.Plan("db")), Is.EqualTo(constraints));
    }

    [TestCase("data-{{.Node.ID}}", "blocked")]
    [TestCase("{{ .Service.ID }}", "blocked")]
    [TestCase("data-{{.Task.ID}}", "needs --accept anonymous-volume")]
    [TestCase(null, "needs --accept anonymous-volume")]
    public void A_volume_whose_name_changes_is_reported(string? name, string expected)
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume(name!));
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.StartWith(expected));
    }

    [Test]
    public void Names_and_labels_in_a_template_are_expanded()
    {
        var clusters = new TwoClusters();
        clusters.Add("shop_db", "b", Volume("""{{index .Service.Labels "com.docker.stack.namespace"}}-{{ .Service.Name }}"""));
        clusters.Copy("shop-shop_db", "b");
        Assert.That(Bindings(clusters.Plan("shop")), Is.EqualTo("shop-shop_db b"));
    }

    [Test]
    public void The_anonymous_volume_of_an_image_is_reported()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b");
        clusters.Containers[0] = clusters.Containers[0] with { Volumes = [Volume(new string('e', 64))] };
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.Contain("anonymous-volume: service db: /data"));
    }

    [Test]
    public void An_existing_network_volume_is_not_bound()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.Volumes[0].Driver.Options = new Dictionary<string, string> { ["type"] = "nfs" };
        Assert.That(clusters.Plan("db").Bindings, Is.Empty);
    }

    [TestCase("node.id == old-b", "node.hostname==b", null)]
    [TestCase("node.id!=gone", "", null)]
    [TestCase("node.id==gone", "", "blocked")]
    [TestCase("node.role==worker", "node.role==worker", "needs --accept placement")]
    [TestCase("node.labels.zone==a", "node.labels.zone==a", null)]
    public void Constraints_are_translated_or_reported(string constraint, string translated, string? open)
    {
        var clusters = new TwoClusters();
        clusters.NewNodes[2].Spec.Role = "manager";
        clusters.Add("web", "b", change: spec => spec.TaskTemplate!.Placement!.Constraints = [constraint]);
        var plan = clusters.Plan("web");
        Assert.That(Constraints(plan), Is.EqualTo(translated));
        Assert.That(Open(plan.Findings).SingleOrDefault()?.Split(':')[0], Is.EqualTo(open));
    }

    [Test]
    public void A_field_that_swarmnet_lacks_is_reported_and_survives_the_way_back()
    {
        var clusters = new TwoClusters();
        var original = clusters.Add("web", "b");
        original["TaskTemplate"]!["Resources"] = JsonNode.Parse("""{"SwapBytes":9007199254740993,"Unset":0}""");
        Assert.That(Open(clusters.Plan("web").Findings).Single(), Does.EndWith("no setting TaskTemplate.Resources.SwapBytes"));
        clusters.CutOver(CutoverPhase.Moved, "web");
        var stopped = clusters.Scene.Old.Services[0];
        Assert.That(stopped.Current.Spec.TaskTemplate!.Placement!.Constraints, Has.One.EqualTo(CutoverRecord.StopConstraint));
        Assert.That(stopped.Original.ToJsonString(), Is.EqualTo(original.ToJsonString()));
    }

    [Test]
    public void A_damaged_record_is_refused()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.CutOver(CutoverPhase.Moved, "db");
        var (spec, random, refused) = (clusters.Specs["db"], new Random(1), 0);
        var text = (string)spec["Labels"]![CutoverRecord.Label]!;
        for (var round = 0; round < 200; round++)
        {
            spec["Labels"]![CutoverRecord.Label] = text.Remove(random.Next(text.Length - 12), random.Next(1, 12));
            try
            {
                CutoverRecord.Of(spec)!.Restore(spec);
            }
            catch (CliException)
            {
                refused++;
            }
        }
        Assert.That(refused, Is.GreaterThan(100));
    }

    [TestCase("running", "blocked")]
    [TestCase("complete", "needs --accept job")]
    public void A_job_is_not_run_again(string state, string open)
    {
        var clusters = new TwoClusters();
        clusters.Add("migrate", "b", change: spec => spec.Mode = new() { ReplicatedJob = new() });
        (clusters.Tasks[0].DesiredState, clusters.Tasks[0].Status.State) = ("complete", state);
        var plan = clusters.Plan("migrate");
        Assert.That(plan.Services, Is.Empty);
        Assert.That(Open(plan.Findings).Single(), Does.StartWith(open));
    }

    [Test]
    public void A_one_time_service_that_has_succeeded_counts_as_a_job()
    {
        var clusters = new TwoClusters();
        clusters.Add("seed", "b", change: spec => spec.TaskTemplate!.RestartPolicy = new() { Condition = "on-failure" });
        Assert.That(clusters.Plan("seed").Services, Has.Count.EqualTo(1));
        clusters.Tasks[0].Status.State = "complete";
        Assert.That(clusters.Plan("seed").Services, Is.Empty);
    }

    [Test]
    public void Stacks_that_share_a_network_or_a_volume_move_together()
    {
        var clusters = new TwoClusters();
        clusters.Old = clusters.Old with { Networks = [new() { Id = "n", Name = "backend", Driver = "overlay", Scope = "swarm" }] };
        clusters.Add("store_db", "b", Volume("data"), spec => spec.TaskTemplate!.Networks = [new() { Target = "n", Aliases = ["db"] }]);
        clusters.Add("shop_web", "a", change: spec =>
        {
            spec.TaskTemplate!.Networks = [new() { Target = "n" }];
            spec.TaskTemplate.ContainerSpec!.Env = ["URL=postgres://db:5432/shop"];
        });
        clusters.Add("backup", "b", Volume("data"));
        clusters.Add("other", "c");

        var all = CutoverPlan.For(clusters.Scene, clusters.Scene.Units);
        Assert.That(string.Join(" | ", all.Select(plan => plan.Title)), Is.EqualTo("backup, store, shop | other"));
        Assert.That(Open(all[0].Findings), Is.Empty);
        Assert.That(
            string.Join('\n', Open(clusters.Plan("store").Findings).Select(text => text.Split(':')[0])),
            Is.EqualTo("needs --accept shared-network\nneeds --accept dependency\nblocked"));
    }

    [Test]
    public void An_attached_container_is_reported()
    {
        var clusters = new TwoClusters();
        var task = JsonSerializer.Deserialize(
            """
            {"NodeID":"old-c","DesiredState":"running","Spec":{"NetworkAttachmentSpec":{"ContainerID":"abc"}},
             "NetworksAttachments":[{"Network":{"ID":"n","Spec":{"Name":"backend"}}}]}
            """,
            WireJson.Default.TaskDto)!;
        clusters.Old = clusters.Old with { Networks = [new() { Id = "n", Name = "backend" }], Attachments = [task] };
        clusters.Add("db", "b", change: spec => spec.TaskTemplate!.Networks = [new() { Target = "n" }]);
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.Contain("container abc on c"));
    }

    [Test]
    public void A_task_that_Swarm_reports_as_ended_counts_while_its_container_runs()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        var plan = clusters.Plan("db");
        clusters.Tasks[0].Status.State = "rejected";
        Assert.That(Left(), Is.EqualTo("container db.1 is still running on b"));
        clusters.Containers.Clear();
        Assert.That(Left(), Is.Empty);
        clusters.Reached.Remove("b");
        Assert.That(Left(), Does.StartWith("node b is unreachable"));

        string Left() => string.Join('\n', plan.LingeringTasks(clusters.Scene.Old, clusters.Scene.New.Engines).Select(one => one.Text));
    }

    [TestCase("running", true, false, null)]
    [TestCase("running", true, true, "stop it there")]
    [TestCase("preparing", true, false, "--assume-down c")]
    [TestCase("running", false, false, "--assume-down c")]
    [TestCase("orphaned", false, false, "--assume-down c")]
    [TestCase("shutdown", false, false, null)]
    public void A_task_on_a_node_that_is_down_must_be_known_to_have_ended(
        string state, bool isReached, bool hasContainer, string? blocker)
    {
        var clusters = new TwoClusters();
        clusters.Add("web", "c");
        (clusters.OldNodes[2].Status.State, clusters.Tasks[0].Status.State, clusters.Tasks[0].DesiredState) = ("down", state, "shutdown");
        if (!isReached)
            clusters.Reached.Remove("c");
        if (!hasContainer)
            clusters.Containers.Clear();
        Assert.That(Open(clusters.Plan("web").Findings), blocker is null ? Is.Empty : Has.One.Contains(blocker));
        clusters.AssumedDown.Add("c");
        Assert.That(Open(clusters.Plan("web").Findings), Has.Length.EqualTo(hasContainer ? 1 : 0));
    }

    [Test]
    public void A_cutover_that_was_interrupted_while_stopping_remembers_the_copy()
    {
        var clusters = new TwoClusters();
        clusters.Copy("data", "a");
        clusters.Add("db", "b", Volume("data"));
        clusters.CutOver(CutoverPhase.Stopping, "db");
        var plan = clusters.Plan("db");
        Assert.That((Bindings(plan), plan.IsInProgress, plan.Services[0].Record.Running), Is.EqualTo(("data b", true, 1)));
    }

    [Test]
    public void A_resumed_cutover_does_not_bind_a_moved_volume_to_its_old_copy()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b", Volume("data"));
        clusters.CutOver(CutoverPhase.Switching, "db");
        clusters.Bind("data", "c");
        var plan = clusters.Plan("db");
        Assert.That((Bindings(plan), Constraints(plan)), Is.EqualTo(("", "")));
    }

    [Test]
    public void A_service_that_was_deployed_again_in_Swarm_is_blocked()
    {
        var clusters = new TwoClusters();
        clusters.Add("db", "b");
        clusters.CutOver(CutoverPhase.Moved, "db");
        Assert.That(CutoverPlan.For(clusters.Scene, ["db"]), Is.Empty);
        clusters.Add("db", "b");
        Assert.That(Open(clusters.Plan("db").Findings).Single(), Does.Contain("both may be running"));
    }

    [TestCase(4789u, 1)]
    [TestCase(4788u, 1)]
    [TestCase(4799u, 0)]
    public void The_systems_need_different_overlay_ports(uint port, int blockers)
    {
        var clusters = new TwoClusters();
        clusters.New.Swarm.DataPathPort = port;
        Assert.That(Open(CutoverPlan.GlobalFindings(clusters.Scene)), Has.Length.EqualTo(blockers));
    }

    [TestCase("10.5.0.0/24", true, "10.5.0.0/24", 0)]
    [TestCase("10.5.0.0/24", false, null, 0)]
    [TestCase("10.0.0.0/16", true, "10.0.0.0/16", 1)]
    public void Only_a_chosen_subnet_is_kept(string subnet, bool isChosen, string? kept, int blockers)
    {
        var clusters = new TwoClusters();
        clusters.Old = clusters.Old with { Networks = [Network("n", subnet)] };
        clusters.New = clusters.New with { Networks = [Network("ingress", "10.0.0.0/24")] };
        clusters.Add("web", "a");
        var spec = new NetworkSpecDto { IpamOptions = new() { Configs = isChosen ? [new() { Subnet = subnet }] : null } };
        clusters.Tasks[0].NetworksAttachments = [new() { Network = new() { Id = "n", Spec = spec } }];
        var plan = new ObjectPlan(clusters.Scene, units: null);
        Assert.That(plan.Networks.Single().Ipam?.Config![0].Subnet, Is.EqualTo(kept));
        Assert.That(Open(plan.Findings), Has.Length.EqualTo(blockers));

        static NetworkDto Network(string name, string subnet) => new()
        {
            Id = name, Name = name, Scope = "swarm", Driver = "overlay", Ipam = new() { Config = [new() { Subnet = subnet }] },
        };
    }

    [Test]
    public void Node_labels_are_added_and_never_overwritten()
    {
        var clusters = new TwoClusters();
        clusters.OldNodes[0].Spec.Labels = new Dictionary<string, string> { ["zone"] = "x", ["disk"] = "ssd" };
        clusters.NewNodes[0].Spec.Labels = new Dictionary<string, string> { ["zone"] = "y" };
        var plan = new ObjectPlan(clusters.Scene, units: null);
        Assert.That(plan.Labels.Single().Added.Keys.Single(), Is.EqualTo("disk"));
        Assert.That(Open(plan.Findings).Single(), Does.Contain("zone is x in Swarm, and stays y"));
    }
}
