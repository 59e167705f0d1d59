using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>The commands for deployed stacks use Docker's columns and messages.</summary>
public sealed class StackListingTests
{
    private const string Services = """
        [{"ID":"v7uewbo26tbq7qidcy4ptscrk","Spec":{"Name":"st_web","Labels":{"com.docker.stack.namespace":"st"},"Mode":{"Replicated":{"Replicas":1}},
          "TaskTemplate":{"ContainerSpec":{"Image":"busybox:1"} } },"ServiceStatus":{"RunningTasks":1,"DesiredTasks":1} },
         {"ID":"zbziqjxirpubzbomnrl9t50dr","Spec":{"Name":"st_db","Labels":{"com.docker.stack.namespace":"st"} } }]
        """;

    [Test]
    public async Task Stacks_are_listed_with_the_number_of_their_services()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services", Services);
        Assert.That((await CliRun.RunAsync(daemon, "stack", "ls")).Out, Is.EqualTo("NAME      SERVICES\nst        2\n"));
        Assert.That((await CliRun.RunAsync(daemon, "stack", "ls", "--format", "{{.Name}} {{.Services}}")).Out, Is.EqualTo("st 2\n"));
        Assert.That(Uri.UnescapeDataString(daemon.Seen.Last().Query), Is.EqualTo("""?filters={"label":{"com.docker.stack.namespace":true}}"""));
    }

    [Test]
    public async Task The_services_of_a_stack_are_found_by_its_label()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services", Services).On("GET /services", "[]");
        var outcome = await CliRun.RunAsync(daemon, "stack", "services", "--filter", "mode=replicated", "st");
        Assert.That(outcome.Out, Does.StartWith("ID             NAME      MODE         REPLICAS   IMAGE       PORTS\nzbziqjxirpub   st_db"));
        Assert.That(Uri.UnescapeDataString(daemon.Seen.Last().Query),
            Is.EqualTo("""?filters={"mode":{"replicated":true},"label":{"com.docker.stack.namespace=st":true}}&status=true"""));
        Assert.That(await CliRun.RunAsync(daemon, "stack", "services", "st"), Is.EqualTo(new CliOutcome(0, "", "Nothing found in stack: st\n")));
    }

    [Test]
    public async Task Stack_ps_lists_the_tasks_of_all_services()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services", Services).On("GET /nodes", "[]").On("GET /tasks", """
            [{"ID":"t1","ServiceID":"zbziqjxirpubzbomnrl9t50dr","Slot":1,"DesiredState":"running","Status":{"State":"running"} }]
            """).On("GET /tasks", "[]");
        Assert.That((await CliRun.RunAsync(daemon, "stack", "ps", "--format", "{{.Name}} {{.DesiredState}}", "st")).Out, Is.EqualTo("st_db.1 Running\n"));
        Assert.That(Uri.UnescapeDataString(daemon.Seen.Last().Query), Is.EqualTo("""?filters={"id":{"zbziqjxirpubzbomnrl9t50dr":true}}"""));
        var outcome = await CliRun.RunAsync(daemon, "stack", "ps", "sta");
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((3, "Error: nothing found in stack: sta\n  Did you mean st?\n")));
    }

    [Test]
    public async Task A_stack_is_removed_in_dependency_order()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services", Services).On("GET /services", "[]")
            .On("GET /secrets", """[{"ID":"s1","Spec":{"Name":"st_key"} }]""").On("GET /secrets", "[]").On("GET /configs", "[]")
            .On("GET /networks", """[{"Id":"n1","Name":"st_default"}]""").On("GET /networks", "[]")
            .On("DELETE /services/v7uewbo26tbq7qidcy4ptscrk", "").On("DELETE /services/zbziqjxirpubzbomnrl9t50dr", "")
            .On("POST /swarmnet/v1/deployments/plan", """{"Order":[0,1],"Results":[{},{}]}""")
            .On("DELETE /swarmnet/v1/stacks/st/revisions", "").On("DELETE /swarmnet/v1/stacks/other/revisions", "")
            .On("DELETE /secrets/s1", "", 204).On("DELETE /networks/n1", "", 204)
            .On("GET /tasks", """[{"ID":"t1","NodeID":"a"},{"ID":"t2","NodeID":"b"}]""").On("GET /tasks", """[{"ID":"t2","NodeID":"b"}]""")
            .On("GET /nodes", """[{"ID":"a","Status":{"State":"ready"} },{"ID":"b","Status":{"State":"down"} }]""");
        var outcome = await CliRun.RunAsync(daemon, "stack", "rm", "st", "other");
        Assert.That(outcome, Is.EqualTo(new CliOutcome(0, """
            Removing service st_db
            Removing service st_web
            Removing secret st_key
            Removing network st_default

            """, """
            still stopping: 1 task
            Warning: 1 task may still be running on unreachable nodes. The nodes stop their tasks when they reconnect.
            Nothing found in stack: other

            """)));
    }

    [Test]
    public async Task Stack_rm_reports_failures_and_removes_the_rest()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /services", "[]").On("GET /secrets", "[]").On("GET /configs", "[]")
            .On("GET /networks", """[{"Id":"n1","Name":"a"},{"Id":"n2","Name":"b"}]""")
            .On("DELETE /networks/n1", """{"message":"network a is in use by service web (x)","code":"in_use"}""", 400).On("DELETE /networks/n2", "", 204);
        var outcome = await CliRun.RunAsync(daemon, "stack", "rm", "st");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((4, "Removing network b\n")));
        Assert.That(outcome.Error, Is.EqualTo("Error: failed to remove some resources from stack: st\n  network a is in use by service web (x)\n"));
    }

    [Test]
    public async Task Stack_config_prints_the_merged_files()
    {
        var folder = new StackFolder("unix:///nowhere", """
            services:
              web:
                image: nginx:${TAG:-1.27}
                ports: ["8080:80", { target: 443, mode: host }]
                environment: { PRICE: 5$$, ON: "yes" }
            """)
        {
            Files = { ["more.yml"] = "services: { web: { environment: [B=b c], command: [] } }" },
        };
        Assert.That(await folder.RunAsync("config -c compose.yaml -c more.yml"), Is.EqualTo(new CliOutcome(0, """
            services:
              web:
                image: nginx:1.27
                ports:
                  - "8080:80"
                  - target: 443
                    mode: host
                environment:
                  PRICE: "5$$"
                  "ON": "yes"
                  B: "b c"
                command: []

            """, "")));
        Assert.That((await folder.RunAsync("config --skip-interpolation")).Out, Does.Contain("image: \"nginx:${TAG:-1.27}\"\n"));
    }
}
