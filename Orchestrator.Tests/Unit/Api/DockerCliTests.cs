using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Api;

/// <summary>Runs the stock docker client against this API. Skipped if it is not installed.</summary>
[NUnit.Framework.Category("DockerCli")]
public sealed class DockerCliTests
{
    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        if (await RunAsync("version") is null)
            Assert.Ignore("no docker client here");
    }

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task Nodes_are_listed_inspected_and_changed()
    {
        Assert.That(await OkAsync("node", "ls", "--format", "{{.Hostname}} {{.Self}} {{.Status}} {{.ManagerStatus}}"),
            Is.EqualTo("manager1 true Ready Leader"));
        Assert.That(await OkAsync("node", "ls", "--format", "{{.TLSStatus}}"), Is.EqualTo("Ready"));
        await OkAsync("node", "update", "--label-add", "disk=ssd", "--availability", "pause", "manager1");
        Assert.That(await OkAsync("node", "inspect", "--pretty", "self"), Does.Contain("disk=ssd").And.Contain("Pause"));
        Assert.That((await RunAsync("node", "rm", "manager1"))!.Error, Does.Contain("is a cluster manager"));
    }

    [Test]
    public async Task Managers_are_listed_promoted_and_demoted()
    {
        await host.ApplyAsync(Change.Create(ApiHost.SampleNode("m2", "manager2")));
        Assert.That(await OkAsync("node", "promote", "manager2"), Is.EqualTo("Node manager2 promoted to a manager in the swarm."));
        host.Group.Status = FakeGroup.Of(
            "m2", FakeGroup.Member(FakeNode.Id.Value, isReachable: false), FakeGroup.Member("m2"));
        Assert.That(await OkAsync("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}"),
            Is.EqualTo("manager1 Unreachable\nmanager2 Leader"));
        Assert.That(await OkAsync("info"), Does.Contain("Managers: 2").And.Contain("10.0.0.2:2377"));
        Assert.That(await OkAsync("node", "demote", "manager1"), Is.EqualTo("Manager manager1 demoted in the swarm."));
        Assert.That((await RunAsync("node", "demote", "manager2"))!.Error,
            Is.EqualTo("Error response from daemon: attempting to demote the last manager of the swarm"));
    }

    [Test]
    public async Task Without_a_leader_docker_prints_the_standard_Swarm_error()
    {
        host.Group.Status = FakeGroup.Of(null, FakeGroup.Member(FakeNode.Id.Value), FakeGroup.Member("m2", isReachable: false));
        host.Proposer.Barrier = _ => throw new ProposalException(ProposalFailure.NoLeader, "1 more must run");
        var refused = await RunAsync("service", "ls");
        Assert.That(refused!.Exit, Is.EqualTo(1));
        Assert.That(refused.Error, Does.StartWith("Error response from daemon: The swarm does not have a leader."));
        Assert.That(await OkAsync("info"), Does.Contain("Error: The swarm does not have a leader."));
    }

    [Test]
    public async Task A_service_is_created_listed_inspected_and_removed()
    {
        var id = await CreateAsync("web", "--replicas", "2", "--env", "A=1", "--label", "tier=web", "--health-cmd", "true",
            "--health-start-interval", "1s", "--mount", "type=bind,source=/tmp,target=/data,readonly",
            "--publish", "mode=host,target=80,published=8080", "--limit-memory", "64m", "--constraint", "node.role==manager");
        Assert.That(await OkAsync("service", "ls", "--format", "{{.Name}} {{.Mode}} {{.Replicas}} {{.Image}}"),
            Is.EqualTo("web replicated 0/2 app:1"));
        var spec = JsonNode.Parse(await OkAsync("service", "inspect", "web"))![0]!["Spec"]!;
        Assert.That((string)spec["TaskTemplate"]!["ContainerSpec"]!["Env"]![0]!, Is.EqualTo("A=1"));
        Assert.That(await OkAsync("service", "inspect", "--pretty", "web"), Does.Contain("Published").And.Contain("8080"));
        Assert.That(await OkAsync("service", "rm", id), Is.EqualTo(id));
        Assert.That(host.State.Services, Is.Empty);
    }

    [Test]
    public async Task An_image_is_pinned_to_the_digest_that_the_manager_resolves()
    {
        await using var registry = await RegistryServer.StartAsync();
        var first = registry.Push("app", "1", "linux/amd64", "linux/arm64");
        await OkAsync("service", "create", "-d", "--name", "web", $"{registry.Host}/app:1");
        var template = host.State.ServiceNamed("web")!.Spec.Template;
        Assert.That(template.Container.Image, Is.EqualTo($"{registry.Host}/app:1@{first}"));
        Assert.That(template.Placement!.Platforms.Select(platform => platform.Architecture), Is.EqualTo(new[] { "amd64", "arm64" }));
        Assert.That(await OkAsync("service", "ls", "--format", "{{.Image}}"), Is.EqualTo($"{registry.Host}/app:1"));
        var second = registry.Push("app", "1", "linux/amd64");
        await OkAsync("service", "update", "-d", "--image", $"{registry.Host}/app:1", "web");
        Assert.That(host.State.ServiceNamed("web")!.Spec.Template.Container.Image, Is.EqualTo($"{registry.Host}/app:1@{second}"));
    }

    [Test]
    public async Task Scale_update_and_rollback_change_the_spec()
    {
        await CreateAsync("web");
        await OkAsync("service", "scale", "-d", "web=5");
        Assert.That(host.State.ServiceNamed("web")!.Spec.Mode.Replicas, Is.EqualTo(5));
        Assert.That(host.State.ServiceNamed("web")!.TemplateRevision, Is.EqualTo(1));
        await OkAsync("service", "update", "-d", "--no-resolve-image", "--image", "app:2", "--env-add", "B=2", "web");
        Assert.That(host.State.ServiceNamed("web")!.Spec.Template.Container.Image, Is.EqualTo("app:2"));
        Assert.That(host.State.ServiceNamed("web")!.TemplateRevision, Is.EqualTo(3));
        await OkAsync("service", "rollback", "-d", "web");
        Assert.That(host.State.ServiceNamed("web")!.Spec.Template.Container.Image, Is.EqualTo("app:1"));
        await OkAsync("service", "update", "-d", "--force", "web");
        Assert.That(host.State.ServiceNamed("web")!.Spec.Template.ForceUpdate, Is.EqualTo(1));
    }

    [Test]
    public async Task Tasks_are_listed_with_names_of_service_and_node()
    {
        await CreateAsync("web");
        var task = await host.AddTaskAsync(host.State.ServiceNamed("web")!, 1, TaskState.Running, FakeNode.Id.Value);
        const string format = "{{.Name}} {{.Node}} {{.DesiredState}} {{.Image}}";
        Assert.That(await OkAsync("service", "ps", "--format", format, "web"), Is.EqualTo("web.1 manager1 Running app:1"));
        Assert.That(await OkAsync("node", "ps", "--format", format), Is.EqualTo("web.1 manager1 Running app:1"));
        Assert.That(await OkAsync("inspect", "--format", "{{.ID}}", task.Id.Value), Is.EqualTo(task.Id.Value));
    }

    [Test]
    public async Task A_create_that_waits_sees_its_tasks_run()
    {
        var waiting = RunAsync("service", "create", "--no-resolve-image", "--name", "web", "--update-monitor", "10ms", "app:1");
        using var timeout = new CancellationTokenSource(ApiHost.Patience);
        await foreach (var change in host.Store.WatchAsync(0, timeout.Token))
            if (change.Snapshot.ServiceNamed("web") is not null)
                break;
        await host.AddTaskAsync(host.State.ServiceNamed("web")!, 1, TaskState.Running, FakeNode.Id.Value);
        var done = await waiting;
        Assert.That(done!.Exit, Is.Zero, done.Error);
        Assert.That(done.Output, Does.Contain("converged"));
    }

    [Test]
    public async Task Logs_are_printed_with_their_origin()
    {
        await CreateAsync("web");
        var task = await host.AddTaskAsync(host.State.ServiceNamed("web")!, 1, TaskState.Running, FakeNode.Id.Value);
        host.Logs.Say(task.Id, "hello\n");
        host.Logs.End(task.Id);
        Assert.That(await OkAsync("service", "logs", "web"),
            Does.Match($@"^web\.1\.{task.Id.Value[..12]}@manager1 +\| hello$"));
    }

    [Test]
    public async Task An_unknown_option_is_refused_with_the_nearest_name()
    {
        var created = await RunAsync("service", "create", "-d", "--no-resolve-image", "--name", "web", "-l", "swarmnet.exclusiv=true", "app:1");
        Assert.That(created!.Error, Does.Contain("Did you mean swarmnet.exclusive?"));
        await OkAsync("service", "create", "-d", "--no-resolve-image", "--name", "web", "app:1");
        var updated = await RunAsync("service", "update", "-d", "--label-add", "swarmnet.priorty=1", "web");
        Assert.That(updated!.Error, Does.Contain("Did you mean swarmnet.priority?"));
    }

    [Test]
    public async Task Errors_are_printed_as_sentences()
    {
        var refused = await RunAsync("service", "create", "-d", "--no-resolve-image", "--mode", "global",
            "--label", "swarmnet.schedule=@daily", "app:1");
        Assert.That(refused!.Exit, Is.EqualTo(1));
        Assert.That(refused.Error,
            Is.EqualTo("Error response from daemon: label swarmnet.schedule: requires mode replicated-job or global-job"));
    }

    [Test]
    public async Task The_commands_of_a_tutorial_work()
    {
        var id = await OkAsync("network", "create", "-d", "overlay", "my_net");
        await OkAsync("service", "create", "-d", "--no-resolve-image", "--name", "nginx-service", "--replicas", "2",
            "--publish", "published=80,target=80", "--network", "my_net", "nginx:latest");
        var networks = host.State.ServiceNamed("nginx-service")!.Spec.Template.Networks;
        Assert.That(networks.Single().Network, Is.EqualTo(id));
        Assert.That(await OkAsync("service", "ls", "--format", "{{.Name}} {{.Replicas}} {{.Ports}}"),
            Is.EqualTo("nginx-service 0/2 *:80->80/tcp"));
        Assert.That(await OkAsync("service", "inspect", "--pretty", "nginx-service"),
            Does.Contain("Networks: my_net").And.Contain("PublishedPort = 80"));
        var used = await RunAsync("network", "rm", "my_net");
        Assert.That((used!.Exit, used.Error), Is.EqualTo((1, "Error response from daemon: network my_net is in use by service "
            + $"nginx-service ({host.State.ServiceNamed("nginx-service")!.Id})\nexit status 1")));
        await OkAsync("service", "rm", "nginx-service");
        Assert.That(await OkAsync("network", "rm", "my_net"), Is.EqualTo("my_net"));
    }

    [Test]
    public async Task Networks_are_created_listed_inspected_and_pruned()
    {
        await OkAsync("network", "create", "--driver", "overlay", "--subnet", "10.77.0.0/24", "--gateway", "10.77.0.1", "--ip-range",
            "10.77.0.128/25", "--aux-address", "nas=10.77.0.130", "--opt", "encrypted", "--internal", "--label", "team=a", "deep");
        Assert.That(await OkAsync("network", "ls", "--format", "{{.Name}} {{.Driver}} {{.Scope}}"), Is.EqualTo(
            "bridge bridge local\ndeep overlay swarm\nhost host local\ningress overlay swarm\nnone null local"));
        Assert.That(await OkAsync("network", "ls", "-q", "--no-trunc", "--filter", "label=team=a"),
            Is.EqualTo(host.State.NetworkNamed("deep")!.Id.Value));
        const string format = "{{.Internal}} {{(index .IPAM.Config 0).Subnet}} {{(index .IPAM.Config 0).IPRange}} {{.Options}}";
        Assert.That(await OkAsync("network", "inspect", "--verbose", "--format", format, "deep"),
            Is.EqualTo("true 10.77.0.0/24 10.77.0.128/25 map[encrypted:]"));
        Assert.That(await OkAsync("network", "prune", "-f"), Is.EqualTo("Deleted Networks:\ndeep"));
        Assert.That((await RunAsync("network", "create", "mine"))!.Error, Does.Contain("Use --driver overlay"));
        Assert.That((await RunAsync("network", "rm", "nope"))!.Error, Does.Contain("network nope not found"));
    }

    [Test]
    public async Task A_stack_with_networks_is_deployed_twice_and_removed()
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, """
                services:
                  web: {image: "app:1", ports: ["8080:80"], networks: [front, default]}
                  db: {image: "db:1", networks: {front: {aliases: [data]}}}
                  agent: {image: "agent:1", networks: [outside]}
                networks:
                  front: {attachable: true, ipam: {config: [{subnet: 10.88.0.0/24}]}}
                  outside: {external: true, name: host}
                """);
            string[] deploy = ["stack", "deploy", "-d", "--resolve-image", "never", "-c", file, "st"];
            await OkAsync(deploy);
            Assert.That(host.State.NetworkNamed("st_front")!.Subnet, Is.EqualTo("10.88.0.0/24"));
            Assert.That(host.State.ServiceNamed("st_web")!.VirtualAddresses.Length, Is.EqualTo(3), "front, default, ingress");
            Assert.That(host.State.ServiceNamed("st_db")!.Spec.Template.Networks.Single().Aliases, Does.Contain("data"));
            Assert.That(host.State.ServiceNamed("st_agent")!.Spec.Template.Networks.Single().Network, Is.EqualTo("host"));
            await OkAsync(deploy);
            Assert.That(host.State.Services.Values.Select(service => service.TemplateRevision), Has.All.EqualTo(1));
            await OkAsync("stack", "rm", "st");
            Assert.That(host.State.Networks.Values.Select(network => network.Spec.Name), Is.EqualTo(new[] { "ingress" }));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Test]
    public async Task Secrets_and_configs_are_stored_and_a_stack_with_both_redeploys()
    {
        var directory = Directory.CreateTempSubdirectory("swarmnet-secrets-").FullName;
        try
        {
            var (data, stack) = (Path.Combine(directory, "data"), Path.Combine(directory, "stack.yml"));
            await File.WriteAllTextAsync(data, "hello");
            await File.WriteAllTextAsync(stack, """
                services: {web: {image: "app:1"}}
                secrets: {password: {file: data}}
                configs: {settings: {file: data, template_driver: golang}}
                """);
            Assert.That(await OkAsync("secret", "create", "--label", "env=dev", "db", data), Is.EqualTo(host.State.SecretNamed("db")!.Id.Value));
            Assert.That(await OkAsync("secret", "ls", "--filter", "name=d", "--format", "{{.Name}} {{.Labels}}"), Is.EqualTo("db env=dev"));
            Assert.That(await OkAsync("secret", "inspect", "db"), Does.Contain("\"env\": \"dev\"").And.Not.Contain("Data"));
            await OkAsync("config", "create", "plain", data);
            Assert.That(await OkAsync("config", "inspect", "--pretty", "plain"), Does.EndWith("hello"));
            string[] deploy = ["stack", "deploy", "-d", "--resolve-image", "never", "-c", stack, "st"];
            await OkAsync(deploy);
            await OkAsync(deploy);
            Assert.That(host.State.ConfigNamed("st_settings")!.IsTemplate, Is.True);
            Assert.That(host.State.SecretNamed("st_password")!.Data.ToArray(), Is.EqualTo("hello"u8.ToArray()));
            await OkAsync("stack", "rm", "st");
            Assert.That(await OkAsync("secret", "rm", "db"), Is.EqualTo("db"));
            Assert.That(host.State.Secrets, Is.Empty);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Test]
    public async Task Networks_of_a_service_are_added_and_removed()
    {
        await OkAsync("network", "create", "-d", "overlay", "front");
        await OkAsync("network", "create", "-d", "overlay", "back");
        await CreateAsync("web", "--network", "name=front,alias=www", "--publish", "8080:80");
        await OkAsync("service", "update", "-d", "--no-resolve-image", "--network-add", "back", "--network-rm", "front",
            "--publish-rm", "80", "--publish-add", "9090:90", "web");
        var web = host.State.ServiceNamed("web")!;
        Assert.That(web.Spec.Template.Networks.Single().Network, Is.EqualTo(host.State.NetworkNamed("back")!.Id.Value));
        Assert.That((web.IngressPorts.Single().Published, web.IngressPorts.Single().Target), Is.EqualTo((9090u, 90u)));
        await CreateAsync("agent", "--network", "host");
        Assert.That(host.State.ServiceNamed("agent")!.Spec.Template.Networks.Single().Network, Is.EqualTo("host"));
        await CreateAsync("db", "--network", "back", "--endpoint-mode", "dnsrr");
        Assert.That(host.State.ServiceNamed("db")!.VirtualAddresses, Is.Empty);
    }

    [Test]
    public async Task The_cluster_is_shown_and_changed()
    {
        Assert.That(await OkAsync("info"), Does.Contain("Is Manager: true").And.Contain("ClusterID: cluster1"));
        await OkAsync("swarm", "update", "--task-history-limit", "7");
        Assert.That(host.State.Cluster!.Spec.TaskHistoryLimit, Is.EqualTo(7));
        await OkAsync("swarm", "join-token", "--rotate", "worker");
        Assert.That(await OkAsync("swarm", "join-token", "-q", "worker"), Is.EqualTo(host.State.Cluster!.WorkerToken));
        Assert.That(await OkAsync("swarm", "ca"), Does.StartWith("-----BEGIN CERTIFICATE-----"));
    }

    private Task<string> CreateAsync(string name, params string[] options) =>
        OkAsync(["service", "create", "-d", "--no-resolve-image", "--name", name, .. options, "app:1", "sleep", "1"]);

    private async Task<string> OkAsync(params string[] arguments)
    {
        var done = await RunAsync(arguments);
        Assert.That(done!.Exit, Is.Zero, $"docker {string.Join(' ', arguments)}: {done.Error}");
        return done.Output;
    }

    private async Task<Finished?> RunAsync(params string[] arguments)
    {
        var start = new ProcessStartInfo("docker", arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["DOCKER_HOST"] = host.Address.Replace("http://", "tcp://", StringComparison.Ordinal);
        start.Environment.Remove("DOCKER_CONTEXT");
        Process process;
        try
        {
            process = Process.Start(start)!;
        }
        catch (Win32Exception)
        {
            return null;
        }
        using (process)
        {
            using var timeout = new CancellationTokenSource(ApiHost.Patience);
            var output = process.StandardOutput.ReadToEndAsync(timeout.Token);
            var error = process.StandardError.ReadToEndAsync(timeout.Token);
            await process.WaitForExitAsync(timeout.Token);
            return new Finished(process.ExitCode, (await output).Trim(), (await error).Trim());
        }
    }

    private sealed record Finished(int Exit, string Output, string Error);
}
