using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Integration.Images;

/// <summary>Three real engines without a registry. The second has the classic image store, the others containerd's.</summary>
[Category("Lab")]
[NonParallelizable]
public sealed class PushedImageLabTests
{
    /// <summary>The free space of the machine that runs the tests must not start a collection.</summary>
    private const string DefaultSettings = """{"image-gc-free-disk":"0"}""";

    private static readonly int[] Hosts = [1, 2, 3];

    private readonly string _settings = Path.GetTempFileName();
    private LabCluster _cluster = null!;
    private byte[] _base = null!;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        await File.WriteAllTextAsync(_settings, DefaultSettings);
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, arguments: ["--config", _settings], overlay2Hosts: [2]);
        await RunAsync("swarm", "update", "--down-after", "5m"); // a slow restart must not replace the node's tasks
        _base = Layer("busybox", await File.ReadAllBytesAsync("/bin/busybox"));
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        File.Delete(_settings);
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TearDown]
    public async Task RemoveServicesAsync()
    {
        if (Lines(await RunAsync("service", "ls", "-q")) is [_, ..] services)
            await RunAsync(["service", "rm", .. services]);
        await Eventually.Get("no containers", () => OnEachHostAsync("ps", "-aq", "-f", $"label={LabelNames.TaskId}"), found => found.Length == 0);
        await Eventually.Get(
            "no pushed images", async () => await TryPruneAsync() + await RunAsync("image", "ls", "-q"),
            output => output.Length == 0);
    }

    [Test]
    [Category("Long")]
    public async Task A_changed_image_transfers_only_its_new_layer_and_replaces_the_tasks_until_a_rollback()
    {
        var data = RandomLayer(1, 12_000_000);
        (await _cluster.PushAsync(Legacy("app:1", _base, data, Layer("version", "first")))).Succeeded();
        await CreateAsync("--mode", "global", "--update-parallelism", "0", "--rollback-parallelism", "0", "app:1");
        await WaitVersionsAsync("first", "first", "first");

        var before = (Classic: await _cluster.ReceivedBytesAsync(2), Containerd: await _cluster.ReceivedBytesAsync(3));
        var second = await _cluster.PushAsync(Gzip(Oci("app:1", _base, data, RandomLayer(2, 1_000_000), Layer("version", "second"))));
        second.Succeeded();
        Assert.That(second.Errors, Does.Contain("host2: sent 2 of 4 layers"));
        Assert.That(second.Errors, Does.Contain("host3: sent 2 of 4 layers"));
        Assert.That(await _cluster.ReceivedBytesAsync(2) - before.Classic, Is.InRange(1_000_000, 5_000_000));
        Assert.That(await _cluster.ReceivedBytesAsync(3) - before.Containerd, Is.InRange(1_000_000, 5_000_000));
        await RunAsync("service", "update", "-d", "--image", "app:1", "web");
        await WaitVersionsAsync("second", "second", "second");

        Assert.That(await RunAsync("image", "prune", "-f"), Is.Empty);
        await RunAsync("service", "rollback", "-d", "web");
        await WaitVersionsAsync("first", "first", "first");
    }

    [TestCase(2, Category = "Long")]
    [TestCase(3)]
    public async Task A_node_without_the_image_gets_it_from_another_node(int source)
    {
        const string image = "registry.example:5000/team/late:1";
        // The source must supply a compressed layer that came with another image, which it no longer has.
        var earlier = (await _cluster.PushAsync(Oci("earlier:1", _base), "--node", $"host{source}")).Succeeded();
        var pushed = await _cluster.PushAsync(Legacy(image, _base, Layer("version", $"from{source}")), "--node", $"host{source}");
        pushed.Succeeded();
        Assert.That(pushed.Errors, Does.Contain("sent 1 of 2 layers"));
        await _cluster.Lab.DockerAsync(source, "rmi", "earlier:1", PushedReference.EngineNameOf(earlier));
        await CreateAsync("--mode", "global", "--pull", "never", image);
        await WaitVersionsAsync($"from{source}", $"from{source}", $"from{source}");
    }

    [Test]
    public async Task A_task_whose_image_was_removed_from_every_engine_is_rejected()
    {
        var pushed = (await _cluster.PushAsync(Legacy("lost:1", _base), "--node", "host2")).Succeeded();
        // Docker's own client pins the pushed image too.
        (await _cluster.Manager.DockerAsync(
            "service", "create", "-d", "--name", "web", "--replicas", "0", "--constraint", "node.hostname==host2", "lost:1")).Succeeded();
        await Eventually.Get("a pin", () => PinsAsync(2), pins => pins.Length > 0);
        // The node would load the image again from its own archive, so that is damaged too.
        var id = (await _cluster.Lab.DockerAsync(2, "image", "inspect", "-f", "{{.Id}}", PushedReference.EngineNameOf(pushed))).Trim();
        var archive = $"{_cluster.Daemon(2).DataDirectory}/agent/images.json.archives/{id.Split(':')[1]}.tar";
        await Eventually.Get("an archive", () => Task.FromResult(File.Exists(archive)), exists => exists);
        await File.WriteAllTextAsync(archive, "damaged");
        await _cluster.Lab.DockerAsync(2, "rmi", "-f", id);
        await RunAsync("service", "scale", "-d", "web=1");
        await Eventually.Get(
            "a rejected task", () => RunAsync("service", "ps", "--no-trunc", "web"),
            tasks => tasks.Contains("no other node has it: push it again", StringComparison.Ordinal));
    }

    [Test]
    [Category("Long")]
    public async Task A_prune_on_the_hosts_spares_the_pushed_images_that_services_need()
    {
        (await _cluster.PushAsync(Legacy("kept:1", _base, Layer("version", "kept")))).Succeeded();
        (await _cluster.PushAsync(Legacy("unused:1", Layer("version", "unused")))).Succeeded();
        await CreateAsync("--replicas", "0", "kept:1");
        foreach (var host in Hosts)
        {
            await Eventually.Get("a pin", () => PinsAsync(host), pins => pins.Length > 0);
            // The other tests need the lab's own images.
            var containers = new List<string>();
            foreach (var image in (await TagsAsync(host)).Intersect(["busybox:local", "nginx:latest"]))
                containers.Add(await _cluster.Lab.DockerAsync(host, "create", image, "true"));
            await _cluster.Lab.DockerAsync(host, "image", "prune", "-af");
            foreach (var container in containers)
                await _cluster.Lab.DockerAsync(host, "rm", container);
            Assert.That(await TagsAsync(host), Has.None.Contains("unused"));
        }
        Assert.That((await _cluster.Manager.DockerAsync("ps", "-aq")).Succeeded(), Is.Empty);
        await RunAsync("service", "scale", "-d", "web=3");
        await WaitVersionsAsync("kept", "kept", "kept");
    }

    [Test]
    [Category("Long")]
    public async Task An_image_in_use_gets_back_the_name_that_a_system_prune_has_removed()
    {
        var pushed = (await _cluster.PushAsync(Legacy("used:1", _base, Layer("version", "used")), "--node", "host2")).Succeeded();
        await CreateAsync("--constraint", "node.hostname==host2", "used:1");
        await WaitVersionsAsync("used");
        var pins = await Eventually.Get("a pin", () => PinsAsync(2), found => found.Length > 0);

        // The steps of that prune, which would also remove the lab's own images.
        await _cluster.Lab.DockerAsync(2, ["rm", .. Lines(pins)]);
        await _cluster.Lab.DockerAsync(2, "rmi", PushedReference.EngineNameOf(pushed));

        await RunAsync("service", "scale", "-d", "web=2");
        await WaitVersionsAsync("used", "used");
    }

    [Test]
    [Category("Long")]
    public async Task An_interrupted_or_corrupt_transfer_leaves_no_image()
    {
        var before = await OnEachHostAsync("images", "-a", "--format", "{{.Repository}}:{{.Tag}} {{.ID}}");
        byte[][] layers = [_base, RandomLayer(3, 2_000_000)];
        var transfer = ImageArchives.Transfer(Legacy("half:1", layers), 0);
        var reference = "half:1@" + PushedReference.DigestOf(Config(layers));
        var partial = ImageArchives.Transfer(Legacy("half:1", layers), 1);
        var corrupt = transfer.ToArray();
        corrupt[^500_000] ^= 1;
        foreach (var host in new[] { 2, 3 })
        {
            await PostAsync(host, reference, transfer[..^500_000], transfer.Length);
            Assert.That(await PostAsync(host, reference, transfer[..^500_000]), Does.Contain("ended before the image was complete"));
            Assert.That(await PostAsync(host, reference, partial), Does.Contain("\"NeedsAllLayers\":true"));
            Assert.That(await PostAsync(host, reference, corrupt), Does.Contain("the engine refused the image"));
            Assert.That(await PostAsync(host, "half:1@" + PushedReference.DigestOf([]), transfer), Does.Contain("is not the image"));
        }
        Assert.That(await OnEachHostAsync("images", "-a", "--format", "{{.Repository}}:{{.Tag}} {{.ID}}"), Is.EquivalentTo(before));
        Assert.That(await RunAsync("image", "ls", "-q"), Is.Empty);
        (await _cluster.PushAsync(Legacy("half:1", layers))).Succeeded();
        Assert.That(Lines((await _cluster.PushAsync(Legacy("renamed:1", layers))).Errors), Has.Length.EqualTo(3).And.All.Contain("sent 0 of 2"));
    }

    [Test]
    public async Task Deploying_with_a_build_runs_each_build_and_pruning_spares_the_hosts_images()
    {
        var folder = _cluster.Manager.Scratch;
        var context = Directory.CreateDirectory(Path.Combine(folder, "web")).FullName;
        await File.WriteAllTextAsync(Path.Combine(context, "Dockerfile"), "FROM busybox:local\nCOPY version /version\n");
        await File.WriteAllTextAsync(Path.Combine(folder, "compose.yml"), """
            services:
              web: { build: web, network_mode: none, stop_grace_period: 0s, deploy: { placement: { constraints: [node.hostname==host2] } } }
            """);
        foreach (var version in new[] { "one", "two" })
        {
            await File.WriteAllTextAsync(Path.Combine(context, "version"), version);
            (await Programs.RunAsync(
                "/usr/bin/env", [.. await LabTools.RequireBuildKitAsync(folder),
                $"DOCKER_HOST=unix://{_cluster.Manager.Socket}", _cluster.Manager.Program,
                "--host", $"unix://{_cluster.Manager.Socket}", "stack", "deploy", "-d", "--build", "--resolve-image", "changed",
                "-c", Path.Combine(folder, "compose.yml"), "shop"])).Succeeded();
            await WaitVersionsAsync(version);
        }
        await RunAsync("image", "untag", "shop_web");
        Assert.That(Lines(await RunAsync("image", "ls", "--format", "{{.Pushed}}")), Has.Length.EqualTo(2).And.All.EqualTo("(untagged)"));
        await RemoveServicesAsync();
        Assert.That(await TagsAsync(1), Is.EquivalentTo(new[] { "busybox:local", "nginx:latest", "shop_web:latest" }));
        Assert.That(await TagsAsync(2), Is.EquivalentTo(new[] { "busybox:local", "nginx:latest" }));
    }

    /// <param name="builder">1 has the containerd image store, and 2 the classic one</param>
    [Test]
    [Category("Long")]
    public async Task Services_share_a_build_that_is_sent_only_if_a_node_lacks_it([Values(1, 2)] int builder)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_cluster.Manager.Scratch, $"shared{builder}")).FullName;
        await File.WriteAllTextAsync($"{folder}/Dockerfile", "FROM busybox:local\nCOPY version /\nRUN grep good /version\n");
        await File.WriteAllTextAsync($"{folder}/compose.yml", """
            services:
              web: &app { build: { context: ., network: none }, network_mode: none, deploy: { replicas: 0 } }
              worker: *app
            """);
        var environment = await LabTools.RequireBuildKitAsync(Directory.CreateDirectory($"{folder}-tools").FullName);

        var first = await DeployAsync("good");
        Assert.That(Lines(first).Where(line => line.Contains("building with")), Has.Exactly(1).Items);
        Assert.That(first, Does.Match(@"Pushed shop_web:latest, shop_worker:latest to 3 nodes \([1-9]"));
        Assert.That(Lines(await DeployAsync("good")), Has.None.Contain("sent").And.Some.EqualTo("The stack is up to date."));

        await RunAsync("image", "untag", "shop_web");
        Assert.That(await DeployAsync("good"), Does.Contain("Pushed shop_web:latest to 3 nodes"));
        Assert.That(await DeployAsync("bad", exitCode: 1), Does.Contain("grep good").And.Contain("building service web, worker failed"));
        Assert.That(await TagsAsync(builder), Has.None.StartWith("swarmnet-build"));
        await RemoveServicesAsync();
        await _cluster.Lab.DockerAsync(builder, "rmi", "shop_web", "shop_worker");

        async Task<string> DeployAsync(string version, int exitCode = 0)
        {
            await File.WriteAllTextAsync($"{folder}/version", version);
            var result = await Programs.RunAsync(
                "/usr/bin/env", [.. environment, $"BUILDKIT_PROGRESS={(exitCode == 0 ? "plain" : "auto")}",
                $"DOCKER_HOST=unix://{_cluster.Lab.Socket(builder)}", _cluster.Manager.Program,
                "--host", $"unix://{_cluster.Manager.Socket}", "stack", "deploy", "-d", "--build", "-c", $"{folder}/compose.yml", "shop"]);
            Assert.That(result.ExitCode, Is.EqualTo(exitCode), result.Errors);
            return result.Errors;
        }
    }

    [Test]
    public async Task Pruning_removes_a_pulled_image_once_no_revision_needs_it()
    {
        await using var registry = await RegistryServer.StartAsync(_cluster.Lab, RegistryAuthMode.Open);
        registry.Push("pulled", "1", [("busybox", await File.ReadAllBytesAsync("/bin/busybox")), ("version", "pulled"u8.ToArray())],
            $"linux/{HostArchitecture}");
        var before = await OnEachHostAsync("images", "-q");
        await CreateAsync("--mode", "global", $"{registry.Host}/pulled:1", "/busybox", "sleep", "36000");
        await WaitVersionsAsync("pulled", "pulled", "pulled");
        Assert.That(await RunAsync("image", "prune", "-f"), Is.Empty);
        await RemoveServicesAsync();
        await Eventually.Get(
            "the earlier images", async () =>
            {
                await TryPruneAsync();
                return await OnEachHostAsync("images", "-q");
            },
            images => images.SequenceEqual(before));
    }

    [Test]
    [Category("Long")]
    public async Task A_node_with_a_full_disk_removes_unneeded_images_keeps_its_task_and_takes_no_new_one()
    {
        (await _cluster.PushAsync(Legacy("spare:1", _base, Layer("version", "spare")), "--node", "host2")).Succeeded();
        var needed = (await _cluster.PushAsync(Legacy("app:2", _base, Layer("version", "kept")), "--node", "host2")).Succeeded();
        await CreateAsync("--constraint", "node.hostname==host2", "app:2");
        await WaitVersionsAsync("kept");
        var containers = await _cluster.ContainersAsync(2);
        try
        {
            await RestartAsync(2, """{"min-free-disk":"100%"}""", agesImages: true);
            // If the first collection fails, the leader repeats it only after a minute.
            await Eventually.Get(
                "only the needed image", () => RunAsync("image", "ls", "-q"), images => images == needed, 3 * Eventually.Patience);
            Assert.That((await _cluster.RunAsync("node", "ls")).Errors, Does.Contain("host2: the disk is full"));
            Assert.That((await _cluster.RunAsync("doctor")).All, Does.Contain("the disk of node host2 is full"));
            Assert.That((await _cluster.Daemon(2).SwarmnetAsync("doctor")).All, Does.Contain("the disk of this node is full"));
            Assert.That(
                await PostAsync(2, "more:1@" + PushedReference.DigestOf(Config([_base])), ImageArchives.Transfer(Legacy("more:1", _base), 0)),
                Does.Contain("too little free disk space"));
            await RunAsync("service", "scale", "-d", "web=2");
            await Eventually.Get(
                "a waiting task", () => RunAsync("service", "ps", "--no-trunc", "web"),
                tasks => tasks.Contains("disk full on 1 node", StringComparison.Ordinal));
            Assert.That((await _cluster.RunAsync("explain", "service", "web")).All, Does.Contain("the node's disk is full"));
            Assert.That((await _cluster.RunAsync("explain", "node", "host2")).All, Does.Contain("the node's disk is full"));
            Assert.That(await _cluster.ContainersAsync(2), Is.EqualTo(containers));
        }
        finally
        {
            await RestartAsync(2);
        }
        await WaitVersionsAsync("kept", "kept");
    }

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private async Task RestartAsync(int host, string settings = DefaultSettings, bool agesImages = false)
    {
        var daemon = _cluster.Daemon(host);
        await daemon.TerminateAsync();
        await File.WriteAllTextAsync(_settings, settings);
        if (agesImages)
        {
            var ledger = Path.Combine(daemon.DataDirectory, "agent", "images.json");
            await File.WriteAllTextAsync(
                ledger, Regex.Replace(await File.ReadAllTextAsync(ledger), "\"ArrivedAt\":\"[^\"]*", "\"ArrivedAt\":\"2000-01-01T00:00:00Z"));
        }
        await daemon.StartAgainAsync();
        await Eventually.Get(
            $"host{host} serving images", () => _cluster.RunAsync("image", "prune", "-f", "--older-than", "1000000h", "--node", $"host{host}"),
            result => result.ExitCode == 0 && !result.Errors.Contains("skipped", StringComparison.Ordinal));
        await _cluster.WaitEngineAsync(host, answers: true);
    }

    /// <returns>empty if nothing was left to remove; pruning can fail while a container is being removed</returns>
    private async Task<string> TryPruneAsync()
    {
        var result = await _cluster.RunAsync("image", "prune", "-f");
        return result.ExitCode == 0 ? result.Succeeded() : $"prune failed: {result.All}";
    }

    /// <param name="announced">if it exceeds the body, the connection is closed without waiting for a response</param>
    private async Task<string> PostAsync(int host, string image, byte[] body, int? announced = null)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(_cluster.Manager.Socket));
        await using var stream = new NetworkStream(socket);
        await stream.WriteAsync(Encoding.ASCII.GetBytes(
            $"POST /swarmnet/v1/images/push?node=host{host}&tagged-at=1&image={image} HTTP/1.1\r\nHost: localhost\r\n"
            + $"Connection: close\r\nContent-Length: {announced ?? body.Length}\r\n\r\n"));
        await stream.WriteAsync(body);
        using var reader = new StreamReader(stream);
        return announced is null ? await reader.ReadToEndAsync().WaitAsync(Eventually.Patience) : "";
    }

    private Task<string> PinsAsync(int host) => _cluster.Lab.DockerAsync(host, "ps", "-aq", "-f", $"label={LabelNames.Placeholder}");

    private async Task<string> RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();

    private async Task CreateAsync(params string[] arguments)
    {
        var created = await _cluster.RunAsync(
            ["service", "create", "-d", "--name", "web", "--network", "none", "--stop-grace-period", "0s", .. arguments]);
        created.Succeeded();
        Assert.That(created.Errors, Does.Not.Contain("Warning"));
    }

    private async Task<string[]> TagsAsync(int host) =>
        [.. Lines(await _cluster.Lab.DockerAsync(host, "images", "--format", "{{.Repository}}:{{.Tag}}")).Where(tag => tag[0] != '<')];

    private async Task<string[]> OnEachHostAsync(params string[] arguments) =>
        [.. (await Task.WhenAll(Hosts.Select(host => _cluster.Lab.DockerAsync(host, arguments)))).SelectMany(Lines).Order()];

    private async Task WaitVersionsAsync(params string[] expected)
    {
        try
        {
            await Eventually.Get(
                $"containers with the versions {string.Join(", ", expected)}",
                async () => (await Task.WhenAll(Hosts.Select(VersionsAsync))).SelectMany(versions => versions).ToArray(),
                versions => versions.SequenceEqual(expected));
        }
        catch (AssertionException missing)
        {
            string[][] commands = [["node", "ls"], ["image", "ls"], ["service", "ls"], ["service", "ps", "--no-trunc", "web"]];
            var state = await Task.WhenAll(commands.Select(async command => (await _cluster.RunAsync(command)).All));
            var logs = Hosts.SelectMany(host => Lines(_cluster.Daemon(host).ReadLog()).TakeLast(10));
            throw new AssertionException(string.Join('\n', [missing.Message, .. state, .. logs]));
        }
    }

    private async Task<string[]> VersionsAsync(int host)
    {
        try
        {
            var ids = await _cluster.ContainersAsync(host);
            var pids = ids.IsEmpty ? [] : Lines(await _cluster.Lab.DockerAsync(host, ["inspect", "-f", "{{.State.Pid}}", .. ids]));
            return await Task.WhenAll(pids.Select(pid => File.ReadAllTextAsync($"/proc/{pid}/root/version")));
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or UnauthorizedAccessException)
        {
            return ["(changing)"];
        }
    }
}
