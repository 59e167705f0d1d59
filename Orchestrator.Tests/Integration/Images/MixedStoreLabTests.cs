using System.Text;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Integration.Images;

/// <summary>Copies between the classic image store of host 1 and the containerd store of host 2.</summary>
[Category("Lab")]
[Category("Long")]
[NonParallelizable]
public sealed class MixedStoreLabTests
{
    private static readonly string[] Sleep = ["/busybox", "sleep", "36000"];

    private LabCluster _cluster = null!;
    private byte[] _busybox = null!;

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _busybox = await File.ReadAllBytesAsync("/bin/busybox");
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2, overlay2Hosts: [1]);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TestCase(401, 1)]
    [TestCase(429, 2)]
    [TestCase(503, 1)]
    public async Task A_pod_moves_while_the_registry_refuses_but_another_service_gets_no_copy(int status, int from)
    {
        await using var registry = await RegistryServer.StartAsync(_cluster.Lab, RegistryAuthMode.Open);
        var (name, image) = ($"pod{status}", Push(registry, $"app{status}"));
        await CreateAsync(name, from, "--sidecar", $"name=side,image={Push(registry, $"side{status}")},args={string.Join(' ', Sleep)}", image);
        Refuse(registry, status);
        await MoveAsync(name, from);
        await CreateAsync($"other{status}", 3 - from, "-d", image);
        await Eventually.Get(
            "a failed pull", () => RunAsync("service", "ps", "--no-trunc", "--format", "{{.Error}}", $"other{status}"),
            errors => errors.Contains("no other node of this service can supply it", StringComparison.Ordinal));
        await RunAsync("service", "rm", name, $"other{status}");
    }

    [Test]
    public async Task A_task_moves_while_the_registry_hangs([Values(1, 2)] int from)
    {
        await using var registry = await RegistryServer.StartAsync(_cluster.Lab, RegistryAuthMode.Open);
        await CreateAsync($"hang{from}", from, Push(registry, $"hang{from}"));
        registry.StallsLayers = true;
        await MoveAsync($"hang{from}", from);
    }

    [Test]
    public async Task A_volume_moves_while_the_registry_refuses()
    {
        await using var registry = await RegistryServer.StartAsync(_cluster.Lab, RegistryAuthMode.Open);
        await CreateAsync("db", 2, "--mount", "source=data,target=/data", Push(registry, "db"));
        await RunAsync("service", "update", "--constraint-rm", "node.hostname==host2", "db");
        Refuse(registry, 401);
        await RunAsync("volume", "move", "data", "host1");
        await WaitForCopyAsync("db", 1);
    }

    [Test]
    public async Task A_container_runs_the_image_that_was_loaded_last_by_its_tag_or_ID()
    {
        var file = Path.Combine(_cluster.Manager.Scratch, "image.tar");
        foreach (var version in new[] { "old", "new", "old" })
        {
            await File.WriteAllBytesAsync(file, Legacy("loaded:1", Layer("busybox", _busybox), Layer("version", version)));
            await DockerAsync("load", "-i", file);
            foreach (var image in new[] { "loaded:1", await DockerAsync("image", "inspect", "-f", "{{.Id}}", "loaded:1") })
                Assert.That(
                    await DockerAsync("run", "--rm", "-e", "constraint:node==host2", image, "/busybox", "cat", "/version"), Is.EqualTo(version));
        }
    }

    [Test]
    public async Task A_private_image_reuses_only_the_layers_of_its_namespace()
    {
        var shared = RandomLayer(1, 500_000);
        foreach (var (space, version, sent) in new[] { ("red", "1", 2), ("red", "2", 1), ("blue", "1", 2) })
        {
            var push = await _cluster.PushAsync(Oci($"swarmnet-ns_{space}_app:1", shared, Layer("version", version)));
            Assert.That(push.Errors, Does.Contain($"host1: sent {sent} of 2").And.Contain($"host2: sent {sent} of 2"));
        }
    }

    private static void Refuse(RegistryServer registry, int status) => registry.Instead = http =>
    {
        http.Response.StatusCode = status;
        return Task.CompletedTask;
    };

    private string Push(RegistryServer registry, string name) => $"{registry.Host}/team/{name}:1@" + registry.Push(
        $"team/{name}", "1", [("busybox", _busybox), ("name", Encoding.UTF8.GetBytes(name))], "linux/arm64", "linux/amd64");

    private Task<string> CreateAsync(string name, int host, params string[] options) => RunAsync(
        ["service", "create", "--name", name, "--stop-grace-period", "0s", "--constraint", $"node.hostname==host{host}", .. options, .. Sleep]);

    private async Task MoveAsync(string name, int from)
    {
        await RunAsync(
            "service", "update", "--constraint-rm", $"node.hostname==host{from}", "--constraint-add", $"node.hostname!=host{from}", name);
        await WaitForCopyAsync(name, 3 - from);
    }

    private Task<string> WaitForCopyAsync(string name, int host) => Eventually.Get(
        "a task that runs a copy", () => RunAsync("service", "ps", "--format", "{{.Notice}} {{.Node}} {{.CurrentState}} {{.Error}}", name),
        tasks => tasks.Contains($"failed or stalled host{host} Running", StringComparison.Ordinal));

    private async Task<string> RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();

    private async Task<string> DockerAsync(params string[] arguments) =>
        (await _cluster.Manager.RunAsync(ClientKind.Docker, arguments)).Succeeded();
}
