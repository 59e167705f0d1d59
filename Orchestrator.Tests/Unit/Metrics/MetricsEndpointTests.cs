using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Metrics;

[NonParallelizable]
public sealed class MetricsEndpointTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync() => host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task State_metrics_use_Dockers_metric_names()
    {
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("lost", "host2") with
        {
            Status = new NodeStatus { State = NodeState.Down },
        }));
        var web = await host.CreateServiceAsync("web", 2);
        await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        await host.AddTaskAsync(web, 2, TaskState.Failed, FakeNode.Id.Value);
        Assert.That(await LinesAsync(), Is.SupersetOf(new[]
        {
            "# TYPE swarm_manager_nodes gauge",
            """swarm_manager_nodes{state="ready"} 1""",
            """swarm_manager_nodes{state="down"} 1""",
            """swarm_manager_nodes{state="disconnected"} 0""",
            """swarm_manager_tasks_total{state="running"} 1""",
            """swarm_manager_tasks_total{state="failed"} 1""",
            """swarm_manager_tasks_total{state="orphaned"} 0""",
            "swarm_manager_services_total 1",
            "swarm_manager_networks_total 1",
            "swarm_manager_secrets_total 0",
            "swarm_manager_leader 1",
            "swarm_node_manager 1",
            """swarmnet_node_ready{node_id="lost",node="host2",role="worker"} 0""",
            """swarmnet_service_tasks{service="web",state="failed"} 1""",
            """swarmnet_service_wanted_tasks{service="web"} 2""",
            """swarmnet_service_running_tasks{service="web"} 1""",
            "swarmnet_managers_spare 0",
        }));
    }

    [Test]
    public async Task The_tasks_of_a_removed_service_count_until_they_are_deleted()
    {
        var web = await host.CreateServiceAsync("web");
        await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        await host.ApplyAsync(Change.Delete(host.Store.Current.ServiceNamed("web")!));
        Assert.That(await LinesAsync(), Does.Contain("""swarm_manager_tasks_total{state="running"} 1"""));
    }

    [Test]
    public async Task A_state_change_shows_in_the_next_scrape()
    {
        Assert.That(await LinesAsync(), Does.Contain("swarm_manager_services_total 0"));
        await host.CreateServiceAsync("web");
        Assert.That(await LinesAsync(), Does.Contain("swarm_manager_services_total 1"));
    }

    [Test]
    public async Task Changes_are_counted_as_they_happen()
    {
        var before = Value(await LinesAsync(), "swarm_store_write_tx_latency_seconds_count");
        await host.CreateServiceAsync("web");
        var lines = await LinesAsync();
        var after = Value(lines, "swarm_store_write_tx_latency_seconds_count");
        // Other tests of this process may write at the same time.
        Assert.That(after, Is.GreaterThan(before));
        Assert.That(Value(lines, """swarm_store_write_tx_latency_seconds_bucket{le="+Inf"}"""), Is.EqualTo(after));
        Assert.That(lines, Does.Contain("# TYPE swarm_store_write_tx_latency_seconds histogram"));
    }

    [Test]
    public async Task A_worker_exports_its_role_and_no_cluster_metrics()
    {
        host.Context.Manager = null;
        host.Node.Status = host.Node.Status with
        {
            Role = Orchestrator.Manager.Api.LocalNodeRole.Worker, ClusterId = new ClusterId("cluster1"),
        };
        var lines = await LinesAsync();
        Assert.That(lines, Is.SupersetOf(new[]
        {
            """swarm_node_info{swarm_id="cluster1",node_id="manager1id"} 1""", "swarm_node_manager 0",
            "swarm_manager_leader 0",
        }));
        Assert.That(lines, Has.None.StartsWith("swarm_manager_nodes").And.None.StartsWith("swarmnet_service"));
    }

    [Test]
    public async Task Task_usage_is_labeled_with_service_and_node()
    {
        host.Node.Use =
        [
            new TaskResourceUsage(new TaskId("t1"), "web", "web.1.t1", new ContainerStats(1_500_000_000, 4096, 0, 2)
            {
                Network = new ByteCounts(10, 20),
            }),
        ];
        const string Labels = """{service="web",task="web.1.t1",node="manager1"}""";
        var lines = await LinesAsync();
        Assert.That(lines.Where(line => line.StartsWith("swarmnet_task_") && line.Contains('{')), Is.EqualTo(new[]
        {
            $"swarmnet_task_cpu_seconds_total{Labels} 1.5",
            $"swarmnet_task_memory_bytes{Labels} 4096",
            $"swarmnet_task_processes{Labels} 2",
            $"swarmnet_task_received_bytes_total{Labels} 10",
            $"swarmnet_task_sent_bytes_total{Labels} 20",
        }));
        host.Node.Use = [];
        Assert.That(await LinesAsync(), Has.None.Contain("web.1.t1"), "it has ended");
    }

    [Test]
    public async Task Metrics_are_served_without_a_leader()
    {
        host.Group.Status = FakeGroup.Of(null, FakeGroup.Member("manager1id"), FakeGroup.Member("manager2", isReachable: false));
        host.Proposer.Barrier = ct => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct);
        Assert.That(await LinesAsync(), Does.Contain("swarm_manager_leader 0").And.Contain("swarmnet_managers_spare -1"));
    }

    [Test]
    public async Task Problems_are_the_announced_ones_unless_the_leader_cannot_store_them()
    {
        const string Announced = """swarmnet_problem{kind="service",subject="shop/web",severity="critical"} 1""";
        await host.ApplyAsync(Change.Create(new OpenProblem { Id = "service/shop/web", IsCritical = true }));
        Assert.That((await LinesAsync()).Where(line => line.StartsWith("swarmnet_problem")), Is.EqualTo(new[] { Announced }));

        host.Group.Status = FakeGroup.Of(null, FakeGroup.Member("manager1id"), FakeGroup.Member("manager2", isReachable: false));
        Assert.That(
            await LinesAsync(),
            Does.Contain("""swarmnet_problem{kind="quorum",subject="cluster",severity="critical"} 1""").And.Not.Contain(Announced));
    }

    private async Task<string[]> LinesAsync()
    {
        var answer = await host.GetAsync("/metrics");
        Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
        Assert.That(answer.ContentType, Is.EqualTo("text/plain; version=0.0.4; charset=utf-8"));
        Assert.That(answer.Body, Does.EndWith("\n"));
        return answer.Body.Split('\n');
    }

    private static double Value(string[] lines, string sample) => lines
        .Where(line => line.StartsWith(sample + " ", StringComparison.Ordinal))
        .Select(line => double.Parse(line[(sample.Length + 1)..], System.Globalization.CultureInfo.InvariantCulture))
        .SingleOrDefault();
}
