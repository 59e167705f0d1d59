using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Engines;

/// <summary>The stock Docker client and Docker Compose on a manager's socket, with three real engines.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class ClusterEngineLabTests
{
    private const string Image = "busybox:local";
    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        Clients.Require(ClientKind.Docker);
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, arguments: ["--host", "tcp://0.0.0.0:2376"]);
        await DockerAsync("run", "-d", "--name", "far", "-e", "constraint:node==host3", "--label", "com.docker.compose.project=far", Image,
            "sh", "-c", "echo started; exec sleep 3600");
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Commands_reach_a_container_on_another_node_and_show_that_node()
    {
        await WaitListedAsync("far,host3/far", "ps", "--no-trunc");
        Assert.That(await DockerAsync("inspect", "-f", "{{.Node.Name}} {{.Config.Env}}", "host3/far"),
            Does.StartWith("host3 ").And.Not.Contain("constraint"));
        await Eventually.Get("its log", () => DockerAsync("logs", "far"), log => log == "started");
        Assert.That(await DockerAsync("top", "far"), Does.Contain("sleep 3600"));
        Assert.That(await DockerAsync("stats", "--no-stream", "--format", "{{.PIDs}}", "far"), Does.Match("^[1-9]"));
        Assert.That(await _cluster.Daemon(2).DockerAsync("inspect", "far"), Has.Property("ExitCode").EqualTo(1),
            "a worker shows only its own engine");
    }

    [TestCase("exec -i far")]
    [TestCase($"run --rm -i -e constraint:node==host2 {Image}")]
    [TestCase($"run --rm -i -e constraint:node==host1 {Image}")]
    public async Task Output_after_the_end_of_input_and_the_exit_code_arrive(string command)
    {
        var result = await Programs.RunAsync("sh", "-c",
            $"seq 50000 | docker -H unix://{_cluster.Manager.Socket} {command} sh -c 'wc -l; echo late >&2; exit 7'");
        Assert.That((result.ExitCode, result.Output.Trim(), result.Errors.Trim()), Is.EqualTo((7, "50000", "late")));
    }

    [Test]
    public async Task Over_TLS_a_session_is_half_closed_audited_and_ended_by_revocation()
    {
        var (file, config) = (Path.Combine(_cluster.Manager.Scratch, "root.context"), Path.Combine(_cluster.Manager.Scratch, "docker-config"));
        (await _cluster.RunAsync("user", "create", "root", "--role", "admin", "-o", file)).Succeeded();
        (await Programs.RunAsync("docker", "--config", config, "context", "import", "lab", file)).Succeeded();
        var docker = $"{string.Join(' ', _cluster.Lab.RunIn(2))} docker --config {config} --context lab";

        var result = await Programs.RunAsync("sh", "-c", $"seq 50000 | {docker} exec -i far sh -c 'wc -l; echo late >&2; exit 7'");
        Assert.That((result.ExitCode, result.Output.Trim(), result.Errors.Trim()), Is.EqualTo((7, "50000", "late")));

        using var session = new Conversation(new ProcessStartInfo("sh", ["-c", $"exec {docker} exec -i far sh -c 'echo ready; cat'"]));
        await session.ExpectAsync("ready");
        Assert.That((await _cluster.RunAsync("audit", "--user", "root", "--result", "started", "--format", "{{.Action}} {{.From}}")).Succeeded().Split('\n'),
            Has.Length.EqualTo(2).And.All.StartsWith($"create container-process {_cluster.Lab.Network}."));
        (await _cluster.RunAsync("user", "rm", "root")).Succeeded();
        Assert.That(await session.ExitCodeAsync(), Is.Not.Zero);
    }

    [Test]
    public async Task A_file_above_the_limit_of_other_requests_is_copied_both_ways()
    {
        var (sent, received) = (Path.Combine(_cluster.Manager.Scratch, "sent"), Path.Combine(_cluster.Manager.Scratch, "received"));
        var content = new byte[40 << 20];
        new Random(1).NextBytes(content);
        await File.WriteAllBytesAsync(sent, content);
        await DockerAsync("cp", sent, "far:/file");
        await DockerAsync("cp", "far:/file", received);
        Assert.That(SHA256.HashData(await File.ReadAllBytesAsync(received)), Is.EqualTo(SHA256.HashData(content)));
    }

    [Test]
    public async Task A_container_holds_its_port_against_containers_and_tasks_until_its_engine_removes_it()
    {
        string[] run = ["run", "-d", "-p", "8080:80", "-e", "constraint:node==host2", Image, "sleep", "3600"];
        var id = await DockerAsync(run);
        Assert.That((await _cluster.Manager.DockerAsync(run)).Errors, Does.Contain("host2: requires port 8080/tcp, which is in use"));
        (await _cluster.RunAsync("service", "create", "-d", "--name", "port", "--no-resolve-image", "--constraint", "node.hostname==host2",
            "--publish", "mode=host,published=8080,target=80", Image, "sleep", "3600")).Succeeded();
        await Eventually.Get("a pending task", () => _cluster.RunAsync("service", "ps", "--no-trunc", "port"),
            tasks => tasks.Output.Contains("host-mode port already in use"));

        await _cluster.Lab.DockerAsync(2, "rm", "-f", id);

        var task = (await _cluster.Api.WaitRunningAsync("port", 1))[0];
        Assert.That(await DockerAsync("exec", task.ContainerId, "echo", "in a task"), Is.EqualTo("in a task"));
    }

    [Test]
    public async Task Compose_builds_connects_and_recreates_containers_on_several_nodes_and_keeps_their_data()
    {
        var compose = await LabTools.RequireAsync("docker-compose");
        var project = Directory.CreateDirectory(Path.Combine(_cluster.Manager.Scratch, "shop")).FullName;
        await File.WriteAllTextAsync(Path.Combine(project, "Dockerfile"), "FROM nginx:latest\nENV WHO=built\n");
        await File.WriteAllTextAsync(Path.Combine(project, "compose.yaml"), """
            services:
              web: {build: ., image: "shop:1", pull_policy: never, environment: ["constraint:node==host2"], stop_grace_period: 0s}
              db:
                image: busybox:local
                command: sleep 3600
                stop_grace_period: 0s
                ports: ["5432:5432"]
                volumes: ["data:/data"]
                environment: ["constraint:node!=host2", "VERSION=${VERSION}"]
            volumes: {data: {}}
            """);

        await ComposeAsync("1", "up", "-d");
        await Eventually.Get("the other node's response", () => RunComposeAsync("1", "exec", "-T", "db", "timeout", "5", "wget", "-qO-", "http://web"),
            result => result.Output.StartsWith("built answers", StringComparison.Ordinal));
        await ComposeAsync("1", "exec", "-T", "db", "sh", "-c", "echo kept >/data/file");
        var first = await ComposeAsync("1", "ps", "-q", "db");
        await ComposeAsync("1", "up", "-d");
        Assert.That(await ComposeAsync("1", "ps", "-q", "db"), Is.EqualTo(first), "nothing has changed");
        await ComposeAsync("2", "up", "-d");
        Assert.That(await ComposeAsync("2", "exec", "-T", "db", "sh", "-c", "echo $VERSION $(cat /data/file)"), Is.EqualTo("2 kept"));
        await WaitListedAsync(" shop_data", "volume", "ls");
        await ComposeAsync("2", "rm", "-fs");
        await DockerAsync("volume", "rm", "shop_data");

        async Task<string> ComposeAsync(string version, params string[] arguments) => (await RunComposeAsync(version, arguments)).Succeeded();

        Task<ProgramResult> RunComposeAsync(string version, params string[] arguments) => Programs.RunAsync(
            new ProcessStartInfo(compose, arguments)
            {
                WorkingDirectory = project,
                Environment = { ["DOCKER_HOST"] = $"unix://{_cluster.Manager.Socket}", ["VERSION"] = version },
            });
    }

    [Test]
    public async Task A_container_gets_the_image_that_a_manager_tagged_last_and_never_another_workers()
    {
        foreach (var (image, other) in new[] { ("nginx:latest", Image), (Image, "nginx:latest") })
        {
            await _cluster.Lab.DockerAsync(1, "tag", image, "moving:1");
            await _cluster.Lab.DockerAsync(3, "tag", other, "moving:1");
            var id = await DockerAsync("create", "-e", "constraint:node==host2", "moving:1", "true");
            Assert.That(await DockerAsync("inspect", "-f", "{{.Image}}", id),
                Is.EqualTo((await _cluster.Lab.DockerAsync(1, "inspect", "-f", "{{.Id}}", image)).Trim()));
        }
    }

    [Test]
    public async Task Events_of_other_nodes_come_on_request_and_name_their_node()
    {
        using var events = new StreamReader(await _cluster.Api.FollowAsync("""/events?since=1&filters={"container":["far"],"event":["exec_die"]}"""));
        await DockerAsync("exec", "far", "true");
        var ended = JsonNode.Parse((await events.ReadLineAsync().WaitAsync(Eventually.Patience))!)!;
        Assert.That((string?)ended["Actor"]!["Attributes"]!["node.name"], Is.EqualTo("host3"));
    }

    [Test]
    [Category("Long")]
    public async Task A_node_whose_engine_hangs_is_named_and_its_containers_stay_listed()
    {
        await _cluster.Lab.HangEngine(3);
        try
        {
            Assert.That(await DockerAsync("ps", "--filter", "name=far", "--format", "{{.Names}}: {{.Status}}"), Is.EqualTo("far: Host Down"));
            Assert.That((await _cluster.Api.ReadAsync("/volumes"))["Warnings"]!.ToJsonString(), Does.Contain("Docker engine of host3"));
            Assert.That((await _cluster.Manager.DockerAsync("ps", "--filter", "label=com.docker.compose.project=far")).Errors,
                Does.Contain("the project has containers on an unreachable node"));
        }
        finally
        {
            await _cluster.Lab.ResumeEngine(3);
            await Eventually.Get("its engine", () => _cluster.Manager.DockerAsync("exec", "far", "true"), result => result.ExitCode == 0);
            await _cluster.WaitEngineAsync(3, answers: true);
        }
    }

    private async Task<string> DockerAsync(params string[] arguments) => (await _cluster.Manager.DockerAsync(arguments)).Succeeded();

    /// <summary>On a busy machine, a node can miss the deadline of one list.</summary>
    private Task<string> WaitListedAsync(string text, params string[] command) =>
        Eventually.Get(text, () => DockerAsync(command), output => output.Contains(text));
}
