using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>The read-only API that explains scheduling decisions.</summary>
[NonParallelizable]
public sealed class ExplainEndpointTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("node2", "worker2") with
        {
            Spec = new NodeSpec { Availability = Availability.Drain },
        }));
    }

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task A_service_is_explained_by_its_next_task()
    {
        var web = await host.CreateServiceAsync("web");
        var result = (await host.GetAsync("/swarmnet/v1/explain/services/web")).Json;
        Assert.That(((string)result["ServiceID"]!, (int)result["Waiting"]!, result["WaitingSince"]), Is.EqualTo((web.Id.Value, 0, (object?)null)));
        Assert.That(result["Next"]!["Best"]!.ToJsonString(), Is.EqualTo(
            $$$"""[{"NodeID":"{{{FakeNode.Id}}}","Name":"manager1","Fits":true,"Score":{"Failures":0,"UnmetWishes":0,"TasksOfService":0,"ReservedPercent":0,"Tasks":0}}]"""));
        Assert.That(result["Next"]!["Refusals"]!.ToJsonString(), Is.EqualTo(
            """[{"Filter":"ready","Nodes":1,"Summary":"1 node not available for new tasks","Wakes":"a node becomes ready","Shown":[{"NodeID":"node2","Name":"worker2","Fits":false,"Filter":"ready","Detail":"the node\u0027s availability is drain","Remedy":"swarmnet node update --availability active worker2","RemedyArguments":["node","update","--availability","active","worker2"]}]}]"""));

        await host.AddTaskAsync(web, 1, TaskState.Pending);
        result = (await host.GetAsync($"/v1.50/swarmnet/v1/explain/services/{web.Id.Value[..5]}")).Json;
        Assert.That(((int)result["Waiting"]!, result["WaitingSince"] is not null), Is.EqualTo((1, true)));
        Assert.That((await host.GetAsync("/swarmnet/v1/explain/services/no")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task A_crash_loop_is_reported_with_its_last_error_and_next_retry_time()
    {
        var web = await host.CreateServiceAsync("web");
        var failed = await host.AddTaskAsync(web, 1, TaskState.Failed, FakeNode.Id.Value);
        failed = failed with { Desired = TaskState.Shutdown, Status = failed.Status with { Error = "task: non-zero exit (3)" } };
        var again = TimeProvider.System.GetUtcNow().AddMinutes(1);
        await host.ApplyAsync(Change.Update(failed));
        var next = await host.AddTaskAsync(web, 1, TaskState.Ready, FakeNode.Id.Value);
        await host.ApplyAsync(Change.Update(next with
        {
            Desired = TaskState.Ready, Restart = new RestartRecord { Replaces = failed.Id, Failures = 4, NotBefore = again },
        }));
        await host.AddTaskAsync(web, 2, TaskState.Running, FakeNode.Id.Value);

        var result = (await host.GetAsync("/swarmnet/v1/explain/services/web")).Json;
        var one = result["Failing"]!.AsArray().Single()!;
        Assert.That(((int)result["FailingTasks"]!, (string)one["Name"]!, (string)one["TaskID"]!, (int)one["Times"]!), Is.EqualTo((1, "web.1", failed.Id.Value, 4)));
        Assert.That(((string)one["Node"]!, (string)one["Err"]!, (DateTimeOffset)one["Again"]!), Is.EqualTo(("manager1", "task: non-zero exit (3)", again)));
        result = (await host.GetAsync($"/swarmnet/v1/explain/tasks/{next.Id}")).Json;
        Assert.That((int)result["Failing"]!["Times"]!, Is.EqualTo(4));
    }

    [Test]
    public async Task Tasks_that_fail_their_readiness_probe_are_listed()
    {
        var web = await host.CreateServiceAsync("web", 3);
        await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        foreach (var (slot, state) in new[] { (3, TaskState.Running), (2, TaskState.Starting), (1, TaskState.Failed) })
        {
            var task = await host.AddTaskAsync(web, slot, state, FakeNode.Id.Value);
            await host.ApplyAsync(Change.Update(task with { Status = task.Status with { Error = "not ready: 503" } }));
        }
        var explanation = (await host.GetAsync("/swarmnet/v1/explain/services/web")).Json;
        Assert.That(explanation["Unready"]!.AsArray().Select(task => $"{task!["Name"]} {task["Err"]}"),
            Is.EqualTo(new[] { "web.2 not ready: 503", "web.3 not ready: 503" }));
        Assert.That((int)explanation["UnreadyTasks"]!, Is.EqualTo(2));
    }

    [Test]
    public async Task A_failed_task_without_restart_has_desired_state_shutdown()
    {
        var answer = await host.PostAsync(
            "/services/create", """{"Name":"once","TaskTemplate":{"ContainerSpec":{"Image":"a"},"RestartPolicy":{"Condition":"none"}}}""");
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        var task = await host.AddTaskAsync(host.State.ServiceNamed("once")!, 1, TaskState.Failed, FakeNode.Id.Value);
        var result = (await host.GetAsync($"/swarmnet/v1/explain/tasks/{task.Id}")).Json;
        Assert.That(((string)result["DesiredState"]!, (int)result["Failing"]!["Times"]!, result["Failing"]!["Again"]), Is.EqualTo(("shutdown", 1, (object?)null)));
    }

    [Test]
    public async Task A_pending_task_is_explained_and_a_running_one_does_not_conflict_with_itself()
    {
        var answer = await host.PostAsync("/services/create", """
            {"Name":"one","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Placement":{"MaxReplicas":1}},
             "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8080,"PublishMode":"host"}]}}
            """);
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        var one = host.State.ServiceNamed("one")!;
        var runs = await host.AddTaskAsync(one, 1, TaskState.Running, FakeNode.Id.Value);
        var waits = await host.AddTaskAsync(one, 2, TaskState.Pending);

        var result = (await host.GetAsync($"/swarmnet/v1/explain/tasks/{runs.Id}")).Json;
        Assert.That(((string)result["Name"]!, (string)result["State"]!, (bool)result["Node"]!["Fits"]!, result["Next"]), Is.EqualTo(("one.1", "running", true, (object?)null)));

        result = (await host.GetAsync($"/swarmnet/v1/explain/tasks/{waits.Id}")).Json;
        Assert.That(((int)result["Next"]!["Fitting"]!, result["Node"]), Is.EqualTo((0, (object?)null)));
        Assert.That((string)result["Next"]!["Reason"]!, Is.EqualTo(
            "no suitable node (host-mode port already in use on 1 node; 1 node not available for new tasks); "
            + "retried when a task ends, or a node becomes ready or changes its labels or attributes"));
    }

    [Test]
    public async Task A_task_name_resolves_to_the_current_task_of_its_slot()
    {
        var web = await host.CreateServiceAsync("web-1");
        var wanted = await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        var former = await host.AddTaskAsync(web, 1, TaskState.Failed, FakeNode.Id.Value);
        await host.ApplyAsync(Change.Update(host.State.Task(former.Id)! with { Desired = TaskState.Shutdown }));
        Assert.That((string)(await host.GetAsync("/swarmnet/v1/explain/tasks/WEB-x.1")).Json["message"]!, Is.EqualTo("task WEB-x.1 not found"));
        foreach (var name in new[] { "web-1.1", "Web-1.1", wanted.Id.Value })
            Assert.That((string)(await host.GetAsync($"/swarmnet/v1/explain/tasks/{name}")).Json["TaskID"]!, Is.EqualTo(wanted.Id.Value), name);
        Assert.That((await host.GetAsync("/swarmnet/v1/explain/tasks/web-1.2")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task A_pending_service_reports_its_last_scheduling_error()
    {
        var web = await host.CreateServiceAsync("web");
        var waits = await host.AddTaskAsync(web, 1, TaskState.Pending);
        await host.ApplyAsync(Change.Update(waits with { Status = waits.Status with { Error = "waits for others" } }));
        Assert.That((string)(await host.GetAsync("/swarmnet/v1/explain/services/web")).Json["Err"]!, Is.EqualTo("waits for others"));
    }

    [Test]
    public async Task A_dry_run_reports_the_tasks_it_would_preempt()
    {
        await host.PostAsync("/services/create", Spec("low", 2));
        var low = host.State.ServiceNamed("low")!;
        await host.AddTaskAsync(low, 1, TaskState.Running, FakeNode.Id.Value);
        await host.AddTaskAsync(low, 2, TaskState.Running, FakeNode.Id.Value);
        var spec = Spec("high", 1).Replace("{\"Name\"", """{"Labels":{"swarmnet.priority":"5","swarmnet.preempt":"true"},"Name" """, StringComparison.Ordinal);
        var plan = (await host.PostAsync("/swarmnet/v1/explain/services", spec)).Json;
        Assert.That(plan["PushedOut"]!.ToJsonString(), Is.EqualTo(
            $$"""[{"NodeID":"{{FakeNode.Id}}","Name":"manager1","Tasks":["low.2"]}]"""));
        plan = (await host.PostAsync("/swarmnet/v1/explain/services", Spec("equal", 1))).Json;
        Assert.That(plan["PushedOut"], Is.Null);
    }

    [Test]
    public async Task A_node_explanation_has_reservations_and_verdicts_for_pending_services()
    {
        await host.PostAsync("/services/create", """
            {"Name":"big","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Resources":{"Reservations":{"MemoryBytes":3221225472}}}}
            """);
        var big = host.State.ServiceNamed("big")!;
        await host.AddTaskAsync(big, 1, TaskState.Running, FakeNode.Id.Value);
        await host.AddTaskAsync(big, 2, TaskState.Pending);
        await host.AddTaskAsync(await host.CreateServiceAsync("small"), 1, TaskState.Pending);

        var result = (await host.GetAsync("/swarmnet/v1/explain/nodes/manager1")).Json;
        Assert.That(((int)result["Tasks"]!, (long)result["Reserved"]!["MemoryBytes"]!, (long)result["Capacity"]!["MemoryBytes"]!), Is.EqualTo((1, 3L << 30, 4L << 30)));
        Assert.That(result["Waiting"]!.AsArray().Select(waiting => ((string)waiting!["Name"]!, (string?)waiting["Verdict"]!["Detail"])), Is.EqualTo(new[]
        {
            ("big", "requires memory 3GiB, free 1GiB of 4GiB"), ("small", null),
        }));
    }

    [Test]
    public async Task A_dry_run_places_all_replicas_and_writes_nothing()
    {
        var before = host.State;
        var plan = (await host.PostAsync("/swarmnet/v1/explain/services", Spec("dry", 3))).Json;
        Assert.That(((int)plan["Tasks"]!, (int)plan["Placed"]!), Is.EqualTo((3, 2)));
        Assert.That(plan["Nodes"]!.ToJsonString(), Is.EqualTo($$"""[{"NodeID":"{{FakeNode.Id}}","Name":"manager1","Tasks":2}]"""));
        Assert.That((string)plan["Next"]!["Reason"]!, Does.StartWith("no suitable node (1 node not available for new tasks; insufficient resources on 1 node)"));
        Assert.That(host.State, Is.SameAs(before));
        Assert.That((int)(await host.PostAsync("/swarmnet/v1/explain/services?consistency=stale", Spec("", 2))).Json["Placed"]!, Is.EqualTo(2));
    }

    [Test]
    public async Task A_dry_run_is_refused_as_the_creation_would_be()
    {
        await host.CreateServiceAsync("web");
        foreach (var spec in new[] { Spec("web", 1), Spec("-bad-", 1), "{}" })
        {
            var dry = await host.PostAsync("/swarmnet/v1/explain/services", spec);
            var real = await host.PostAsync("/services/create", spec);
            Assert.That((dry.Status, dry.Message), Is.EqualTo((real.Status, real.Message)));
        }
    }

    [Test]
    public async Task A_node_explanation_has_its_networking_status()
    {
        await NetworksAsync(FakeNode.Id, new NodeNetworking { PublicKey = "key", PortConflicts = ["tcp/80 nginx (812)"] });
        await NetworksAsync(new NodeId("node2"), new NodeNetworking { Error = "networks need nft" });
        Assert.That((await host.GetAsync("/swarmnet/v1/explain/nodes/manager1")).Json["Networks"]!.ToJsonString(), Is.EqualTo(
            """{"Encrypts":true,"ClosedPorts":["tcp/80 nginx (812)"]}"""));
        Assert.That((await host.GetAsync("/swarmnet/v1/explain/nodes/worker2")).Json["Networks"]!.ToJsonString(), Is.EqualTo(
            """{"Err":"networking is unavailable on the node: networks need nft","Encrypts":false}"""));
    }

    [Test]
    public async Task A_service_explanation_lists_nodes_where_its_published_ports_are_unreachable()
    {
        await NetworksAsync(FakeNode.Id, new NodeNetworking { PortConflicts = ["tcp/80 nginx (812)", "tcp/8080 java (9)", "udp/80 x (1)"] });
        await NetworksAsync(new NodeId("node2"), new NodeNetworking { Error = "networks need nft" });
        await host.PostAsync("/services/create", Published("web", "ingress", 80));
        await host.PostAsync("/services/create", Published("own", "host", 8080));
        var closed = (await host.GetAsync("/swarmnet/v1/explain/services/web")).Json["Closed"]!.AsArray();
        Assert.That(closed.Select(node => ((string)node!["Name"]!, (string)node["Why"]!)), Is.EqualTo(new[]
        {
            ("manager1", "tcp/80 nginx (812)"), ("worker2", "networking is unavailable on the node: networks need nft"),
        }));
        Assert.That((await host.GetAsync("/swarmnet/v1/explain/services/own")).Json["Closed"], Is.Null);
    }

    [Test]
    public async Task A_task_that_waits_for_its_network_is_explained()
    {
        await NetworksAsync(FakeNode.Id, new NodeNetworking { Error = "networks need nft" });
        await host.PostAsync("/networks/create", """{"Name":"my_net"}""");
        await host.PostAsync("/services/create", OnNetwork("web"));
        var task = await host.AddTaskAsync(host.State.ServiceNamed("web")!, 1, TaskState.Pending);
        var refusal = (await host.GetAsync($"/swarmnet/v1/explain/tasks/{task.Id}")).Json["Next"]!["Refusals"]!.AsArray()
            .Single(refusals => (string)refusals!["Filter"]! == "networks")!["Shown"]![0]!;
        Assert.That(((string)refusal["Name"]!, (string)refusal["Detail"]!), Is.EqualTo(("manager1", "networking is unavailable on the node: networks need nft")));
        var waiting = (await host.GetAsync("/swarmnet/v1/explain/nodes/manager1")).Json["Waiting"]![0]!;
        Assert.That(((string)waiting["Name"]!, (string)waiting["Verdict"]!["Filter"]!), Is.EqualTo(("web", "networks")));
    }

    [Test]
    public async Task A_dry_run_knows_networks()
    {
        await NetworksAsync(FakeNode.Id, new NodeNetworking());
        await host.PostAsync("/networks/create", """{"Name":"my_net"}""");
        await host.PostAsync("/networks/create", """{"Name":"safe","Options":{"encrypted":""}}""");
        Assert.That((int)(await host.PostAsync("/swarmnet/v1/explain/services", OnNetwork("web"))).Json["Placed"]!, Is.EqualTo(1));
        var plan = (await host.PostAsync("/swarmnet/v1/explain/services", OnNetwork("web", "safe"))).Json;
        Assert.That((int)plan["Placed"]!, Is.Zero);
        Assert.That((string)plan["Next"]!["Reason"]!, Does.StartWith("no suitable node (network safe is encrypted, and manager1, worker2 cannot encrypt"));
        Assert.That((await host.PostAsync("/swarmnet/v1/explain/services", OnNetwork("web", "none_such"))).Status, Is.EqualTo(404));
    }

    [TestCase("ingress", "host", "as an ingress port")]
    [TestCase("host", "ingress", "as a host-published port")]
    public async Task Ingress_and_host_ports_of_different_services_conflict(string has, string wants, string result)
    {
        Assert.That((await host.PostAsync("/services/create", Published("web", has, 8080))).Status, Is.EqualTo(201));
        var dry = await host.PostAsync("/swarmnet/v1/explain/services", Published("api", wants, 8080));
        Assert.That((dry.Status, dry.Message), Is.EqualTo((400,
            $"port '8080' is already in use by service 'web' ({host.State.ServiceNamed("web")!.Id}) {result}")));
    }

    [Test]
    public async Task Answers_stay_small_and_quick_in_a_large_cluster()
    {
        await host.ApplyAsync([.. Enumerable.Range(0, 10_000).Select(at => Change.Create(ApiHost.SampleNode($"n{at:00000}", $"w{at}") with
        {
            Spec = new NodeSpec { Availability = at % 2 == 0 ? Availability.Active : Availability.Pause },
        }))]);
        await host.PostAsync("/swarmnet/v1/explain/services", Spec("warm", 1));
        var before = Environment.CpuUsage.TotalTime;
        var plan = (await host.PostAsync("/swarmnet/v1/explain/services", Spec("dry", 10_000))).Json["Next"]!;
        Assert.That(Environment.CpuUsage.TotalTime - before, Is.LessThan(TimeSpan.FromSeconds(10)), "CPU time");
        Assert.That(((int)plan["Nodes"]!, (int)plan["Fitting"]!, plan["Best"]!.AsArray().Count), Is.EqualTo((10_002, 5001, 500)));
        Assert.That((int)plan["LeftOut"]!, Is.EqualTo(10_002 - 500 - 100));
    }

    /// <summary>Sets the node's networking status, as its agent would.</summary>
    private async Task NetworksAsync(NodeId id, NodeNetworking networking)
    {
        var node = host.State.Node(id)!;
        await host.ApplyAsync(Change.Update(node with
        {
            Number = host.State.Nodes.Keys.Order().ToList().IndexOf(id.Value) + 1,
            Description = node.Description with { Networking = networking },
        }));
    }

    private static string OnNetwork(string name, string network = "my_net") => $$"""
        {"Name":"{{name}}","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Networks":[{"Target":"{{network}}"}]} }
        """;

    private static string Published(string name, string mode, int port) => $$"""
        {"Name":"{{name}}","TaskTemplate":{"ContainerSpec":{"Image":"a"} },
         "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":{{port}},"PublishMode":"{{mode}}"}]} }
        """;

    private static string Spec(string name, int replicas) => $$$"""
        {"Name":"{{{name}}}","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Resources":{"Reservations":{"MemoryBytes":2147483648} } },
         "Mode":{"Replicated":{"Replicas":{{{replicas}}} } } }
        """;
}
