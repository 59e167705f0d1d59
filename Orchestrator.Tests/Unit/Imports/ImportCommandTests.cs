using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands.Imports;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Transport;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Stacks;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Imports;

/// <summary>The commands between a scripted swarm and the real API.</summary>
public sealed class ImportCommandTests
{
    private const string Shop = """
        {"networks":{},"configs":{"site":{"Name":"site","Data":"aGk="}},"secrets":{"key":{"Name":"key"}},
         "services":{"web":{"Spec":{"Name":"web","Mode":{"Replicated":{"Replicas":1}},"TaskTemplate":{"ContainerSpec":
           {"Image":"app:1","Secrets":[{"SecretID":"key","SecretName":"key","File":{"Name":"key"}}]}}}}}}
        """;

    private const string Empty = """{"networks":{},"configs":{},"secrets":{},"services":{}}""";

    private const string Web = """
        {"Name":"web","Mode":{"Replicated":{"Replicas":1}},"TaskTemplate":{"ContainerSpec":{"Image":"app:1"},"Placement":{}}}
        """;

    private static readonly byte[] Binary = [0xEF, 0xBB, 0xBF, 0, 0xFF, 13, 10];

    /// <summary>A stack that Docker refuses has no state to import.</summary>
    private static IEnumerable<string> Cases => DockerStacksTests.ValidCases.Where(name =>
        PublicStacks.Folder is not { } folder || new DockerStack(Path.Combine(folder, name)).State is not null);

    [Test]
    public async Task The_plan_changes_nothing_and_a_missing_secret_stops_the_cutover_before_it_begins()
    {
        await using var swarm = await SwarmAsync(JsonNode.Parse(Shop)!);
        await using var host = await ClusterAsync();
        var index = host.State.Index;
        var plan = await RunAsync(host, "import", "swarm", "--from", swarm.Address);
        Assert.That(plan.Out, Does.Contain("+ service web: app:1, 1 replica").And.Contain("+ secret key"), plan.Error);
        var cutover = await RunAsync(host, "import", "cutover", "--from", swarm.Address, "web");
        Assert.That(cutover.ExitCode, Is.EqualTo(ExitCode.Conflict));
        Assert.That(cutover.Error, Does.Contain("--secret key=FILE"));
        Assert.That(host.State.Index, Is.EqualTo(index));
        Assert.That(swarm.Seen.Select(request => request.Method), Is.All.EqualTo("GET"));

        var file = Path.Combine(Path.GetDirectoryName(swarm.SocketPath)!, "key");
        await File.WriteAllBytesAsync(file, Binary);
        string[] prepare = ["import", "prepare", "--from", swarm.Address, "--secret", $"key={file}"];
        Assert.That((await RunAsync(host, prepare)).Out, Is.EqualTo("Creating config site\nCreating secret key\n"));
        Assert.That(host.State.Secrets.Values.Single().Data.ToArray(), Is.EqualTo(Binary));
        Assert.That(await RunAsync(host, prepare), Is.EqualTo(new CliOutcome(0, "", "")));
        await File.WriteAllTextAsync(file, "other");
        Assert.That((await RunAsync(host, prepare)).Error, Does.Contain("the file differs"));
    }

    [TestCase("ingress", "8080/tcp", "", true)]
    [TestCase("host", "8080/tcp", "", true)]
    [TestCase("ingress", "8081/tcp", "", false)]
    [TestCase("ingress", "8080/tcp", "--accept=firewall", false)]
    public async Task A_port_that_a_firewall_would_close_stops_the_cutover_before_any_change(
        string mode, string closed, string flag, bool isRefused)
    {
        var shop = JsonNode.Parse(Empty)!;
        shop["configs"] = JsonNode.Parse(Shop)!["configs"]!.DeepClone();
        var web = JsonNode.Parse(Web)!;
        web["EndpointSpec"] = JsonNode.Parse(
            $$"""{"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishedPort":8080,"PublishMode":"{{mode}}"}]}""");
        shop["services"]!["web"] = new JsonObject { ["Spec"] = web };
        await using var swarm = await SwarmAsync(shop);
        await using var host = await ClusterAsync();
        var node = host.State.Nodes.Values.Single();
        var networking = new NodeNetworking { InputFilters = [new() { Tool = FirewallTool.Ufw, Closed = closed }] };
        await host.ApplyAsync(
            Change.Update(node with { Description = node.Description with { Networking = networking } }));
        var index = host.State.Index;

        var plan = await RunAsync(host, "import", "swarm", "--from", swarm.Address);
        Assert.That(plan.Out.Contains("needs --accept firewall"), Is.EqualTo(closed == "8080/tcp"), plan.Out);
        var cutover = await RunAsync(
            host, ["import", "cutover", "--from", swarm.Address, "--all", .. flag.Length > 0 ? new[] { flag } : []]);
        Assert.That(cutover.Out.Contains("Stopping Swarm service web"), Is.EqualTo(!isRefused), cutover.Error);
        if (!isRefused)
            return;
        Assert.That(cutover.ExitCode, Is.EqualTo(ExitCode.Conflict));
        Assert.That(cutover.Error, Does.Contain("ufw allow 8080/tcp").And.Contain("--accept firewall"));
        Assert.That(host.State.Index, Is.EqualTo(index));
        Assert.That(swarm.Seen.Select(request => request.Method), Is.All.EqualTo("GET"));
    }

    [TestCase(0, "No such image")]
    [TestCase(3, "No such image")]
    [TestCase(20, "timed out waiting for the task")]
    public async Task A_reader_task_that_fails_is_removed_even_after_an_outage(int failedPolls, string error)
    {
        await using var swarm = await SwarmAsync(
            JsonNode.Parse(Shop)!, """[{"ServiceID":"reader","Status":{"State":"rejected","Err":"No such image"}}]""");
        swarm.On("POST /services/create", """{"ID":"reader"}""").On("DELETE /services/reader", "");
        // The services are listed three times before the reader exists: all, plugins, and earlier readers.
        swarm.On("GET /services", "[]").On("GET /services", "[]")
            .On("GET /services", $$$"""[{"ID":"reader","Spec":{"Labels":{"{{{OldSwarmClient.ReaderLabel}}}":"true"} } }]""");
        await using var host = await ClusterAsync();
        swarm.Fault = _ => swarm.Seen.Last().Path == "/tasks" && swarm.Seen.Any(request => request.Method == "POST") && failedPolls-- > 0
            ? http => Task.FromResult(http.Response.StatusCode = 503)
            : null;
        var outcome = await CliRun.RunAsync(
            context => context with { Clock = new SkippingClock() },
            ["-H", AddressOf(host), "import", "prepare", "--from", swarm.Address, "--read-secrets", "reader:1", "--timeout", "10s"]);
        Assert.That(outcome.Error, Does.Contain(error));
        Assert.That(swarm.Seen.Last().Method, Is.EqualTo("DELETE"));
        Assert.That(host.State.Configs, Is.Empty);
    }

    [Test]
    public async Task A_cutover_that_is_taken_over_at_any_step_leaves_no_service_in_swarmnet()
    {
        await using var host = await ClusterAsync();
        await using var swarm = await SwarmAsync(JsonNode.Parse(Empty)!);
        // The sixth read follows the check after the creation, so a rollback finds the service by itself.
        for (var step = 1; step <= 5; step++)
        {
            var (reads, last) = (0, step);
            Serve(swarm, JsonNode.Parse(Web)!.AsObject(), (request, spec) => request is { Method: "GET", Path: "/services/web" }
                && ++reads == last ? (CutoverRecord.Begin(spec, "other") with { Owner = 99 }).Store(spec) : spec);
            var outcome = await RunAsync(host, "import", "cutover", "--from", swarm.Address, "web");
            Assert.That(outcome.Error, Does.Contain("another command has taken over"), $"step {step}");
            Assert.That(outcome.Out.Contains("Removing service web", StringComparison.Ordinal), Is.EqualTo(step == 5));
            Assert.That(host.State.Services, Is.Empty, $"step {step}");
        }
    }

    [Test]
    public async Task A_rollback_does_not_start_Swarm_next_to_a_service_that_was_created_after_its_plan()
    {
        await using var host = await ClusterAsync();
        await using var swarm = await SwarmAsync(JsonNode.Parse(Empty)!);
        var web = JsonNode.Parse(Web)!.AsObject();
        var record = CutoverRecord.Begin(web, (string)(await host.GetAsync("/swarm")).Json["ID"]!);
        Serve(swarm, (record with { Phase = CutoverPhase.Switching }).Constrain(web, [CutoverRecord.StopConstraint]), (request, spec) =>
        {
            if (request.Method == "POST")
                host.CreateServiceAsync("web").GetAwaiter().GetResult();
            return spec;
        });
        var outcome = await RunAsync(host, "import", "rollback", "--from", swarm.Address, "web");
        Assert.That(outcome.Error, Does.Contain("another command has just created service web"));
        Assert.That(swarm.Seen.Single(request => request.Method == "POST").Body, Does.Contain(CutoverRecord.StopConstraint));
    }

    [TestCase("swarm", "--from is required")]
    [TestCase("swarm --from docker", "is not a valid address")]
    [TestCase("swarm --from unix:///none --from-certs certs", "only to a tcp:// address")]
    [TestCase("swarm --from tcp://swarm.test:2376 --from-certs /none", "cannot read /none/ca.pem")]
    [TestCase("swarm --from unix:///none -n team", "only into the default namespace")]
    [TestCase("cutover --from unix:///none", "name the stacks, or use --all")]
    [TestCase("cutover --from unix:///none --all --accept all", "unknown warning")]
    public async Task Invalid_arguments_are_refused_before_any_request(string arguments, string message)
    {
        var outcome = await CliRun.RunAsync(["-H", "unix:///none", "import", .. arguments.Split(' ')]);
        Assert.That(outcome.ExitCode, Is.EqualTo(ExitCode.Usage));
        Assert.That(outcome.Error, Does.Contain(message));
    }

    [Category("Long")]
    [TestCaseSource(nameof(Cases))]
    public async Task A_public_stack_is_imported_and_its_Compose_file_takes_it_over(string name)
    {
        if (PublicStacks.Folder is null)
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
        var stack = new DockerStack(Path.Combine(PublicStacks.Folder, name));
        var path = Path.Combine(stack.Path, "golden", "state.json");
        var state = JsonNode.Parse((await File.ReadAllTextAsync(path)).Replace("@DIR@", stack.Path, StringComparison.Ordinal))!;
        // The recorded state has only the stack's own objects.
        foreach (var words in stack.Setup.Select(line => ShellWords.Split(line).ToArray()))
            if (words is [_, "network", "create", .., var network])
                state["networks"]![network] = new JsonObject { ["Name"] = network, ["Scope"] = "swarm", ["Driver"] = "overlay" };
            else if (words is [_, var kind, "create", var external, ..])
                state[$"{kind}s"]![external] = new JsonObject { ["Name"] = external, ["Data"] = kind == "config" ? "aGk=" : null };
        await using var swarm = await SwarmAsync(state);
        await using var host = await ClusterAsync();
        var plan = await RunAsync(host, "import", "swarm", "--from", swarm.Address);
        await TestContext.Out.WriteLineAsync(plan.Out);
        Assert.That(plan.ExitCode, Is.Zero, plan.Error);
        Assert.That(plan.Out, Does.Not.Contain("swarmnet refuses it").And.Not.Contain("swarmnet has no setting"));

        var folder = Path.GetDirectoryName(swarm.SocketPath)!;
        foreach (var (secret, _) in state["secrets"]!.AsObject())
            await File.WriteAllTextAsync(Path.Combine(folder, secret), "data");
        var prepared = await RunAsync(
            host, "import", "prepare", "--from", swarm.Address, "--secrets-dir", folder, "--accept", "setting");
        Assert.That(prepared.ExitCode, Is.Zero, prepared.Error);
        using var old = new OldSwarmClient(ApiAddress.Parse(swarm.Address), TimeProvider.System);
        using var api = new ApiClient(ApiAddress.Parse(AddressOf(host)), TimeProvider.System);
        var scene = new ImportState(await old.ReadAsync(default), await api.ReadClusterAsync([], default));
        foreach (var move in CutoverPlan.For(scene, scene.Units).SelectMany(one => one.Services))
            await api.CreateServiceAsync(ManagerCheck.WithIds(move.Spec, scene.New), null, default);

        var (before, input) = (Volumes(), stack.Commands[^1].Input);
        var deployed = await CliRun.RunAsync(
            context => context with
            {
                Folder = stack.Path, Variable = input.Variable,
                ReadFile = file => input.ReadFile(Path.Combine(stack.Path, file)) ?? throw new FileNotFoundException(file),
            },
            [
                "-H", AddressOf(host), "stack", "deploy", "--detach", "--resolve-image", "never",
                .. input.Files.SelectMany(file => new[] { "-c", file }), input.Name,
            ]);
        Assert.That(deployed.ExitCode, Is.Zero, deployed.Error);
        Assert.That(Volumes(), Is.SupersetOf(before));

        string[] Volumes() =>
        [
            .. from service in host.State.Services.Values
               from mount in service.Spec.Template.Container.Mounts
               where mount.Type == Core.Model.MountType.Volume
               select $"{service.Id} {mount.Source} {mount.Target}",
        ];
    }

    /// <summary>Makes the swarm store the updates of its only service.</summary>
    /// <param name="interfere">returns the spec that the request meets</param>
    private static void Serve(FakeDaemon swarm, JsonObject spec, Func<SeenRequest, JsonObject, JsonObject> interfere)
    {
        var version = 1;
        swarm.Set("POST /services/web/update", "{}");
        swarm.OnRequest = request =>
        {
            spec = interfere(request, spec);
            if (request.Method == "POST")
                (spec, version) = (JsonNode.Parse(request.Body)!.AsObject(), version + 1);
            var service = new JsonObject { ["ID"] = "web", ["Version"] = new JsonObject { ["Index"] = version }, ["Spec"] = spec.DeepClone() };
            swarm.Set("GET /services/web", service.ToJsonString());
            swarm.Set("GET /services", $"[{service.ToJsonString()}]");
        };
    }

    private static string AddressOf(ApiHost host) => host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    private static Task<CliOutcome> RunAsync(ApiHost host, params string[] args) => CliRun.RunAsync(["-H", AddressOf(host), .. args]);

    /// <summary>Its node has no engine to call.</summary>
    private static async Task<ApiHost> ClusterAsync()
    {
        var host = await ApiHost.StartManagerAsync();
        var node = host.State.Nodes.Values.Single();
        await host.ApplyAsync(Change.Update(node with { Description = node.Description with { Runtime = "process" } }));
        return host;
    }

    /// <param name="state">as the public stacks record it, with names for ids</param>
    private static async Task<FakeDaemon> SwarmAsync(JsonNode state, string tasks = "[]")
    {
        string List(string kind, Func<string, JsonObject, JsonObject> entry) => new JsonArray(
            [.. state[kind]!.AsObject().Select(one => entry(one.Key, one.Value!.DeepClone().AsObject()))]).ToJsonString();

        static JsonObject Wrapped(string name, JsonNode spec) => new() { ["ID"] = name, ["Spec"] = spec };

        static JsonObject Network(string name, JsonObject network)
        {
            network["Id"] = name;
            if (network["IPAM"] is JsonObject ipam && ipam["Config"] is not JsonArray)
                ipam.Remove("Config");
            return network;
        }

        return (await FakeDaemon.StartAsync())
            .On("GET /info", """{"Swarm":{"NodeID":"old","ControlAvailable":true,"Cluster":{}}}""")
            .On("GET /nodes", """[{"ID":"old","Spec":{"Availability":"active"},"Description":{"Hostname":"elsewhere"}}]""")
            .On("GET /tasks", tasks)
            .On("GET /services", List("services", (name, service) => Wrapped(name, service["Spec"]!.DeepClone())))
            .On("GET /networks", List("networks", Network))
            .On("GET /networks/host", """{"Name":"host","Id":"host"}""")
            .On("GET /secrets", List("secrets", Wrapped))
            .On("GET /configs", List("configs", Wrapped));
    }
}
