using System.Text;

namespace Orchestrator.Tests.Integration.Images;

/// <summary>Which image tasks run on a host with each image store, while newer images are pushed to the same tag.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
public sealed class ImageLabTests
{
    private const string Old = "using the image already on this node";

    private LabCluster _cluster = null!;
    private RegistryServer _registry = null!;

    private string Image => $"{_registry.Host}/team/app:1";

    [OneTimeSetUp]
    public async Task UpAsync() => _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2, overlay2Hosts: [2]);

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [SetUp]
    public async Task StartAsync()
    {
        _registry = await RegistryServer.StartAsync(_cluster.Lab, RegistryAuthMode.Basic);
        var pair = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{RegistryServer.User}:{RegistryServer.Password}"));
        await File.WriteAllTextAsync(Path.Combine(_cluster.Manager.Scratch, "config.json"),
            $$$"""{"auths":{"{{{_registry.Host}}}":{"auth":"{{{pair}}}"} } }""");
    }

    [TearDown]
    public async Task StopAsync()
    {
        (await ServiceAsync("rm", "web")).Succeeded();
        await _cluster.WaitSpreadAsync(0, 0);
        await _registry.DisposeAsync();
    }

    [Test]
    public async Task All_tasks_run_the_digest_that_the_tag_was_resolved_to()
    {
        Push("first");
        await CreateAsync("--replicas", "2");
        await WaitVersionsAsync("first", "first");
        Push("second");
        (await ServiceAsync("scale", "web=4")).Succeeded();
        await WaitVersionsAsync("first", "first", "first", "first");
        (await ServiceAsync("update", "--image", Image, "--update-parallelism", "0", "web")).Succeeded();
        await WaitVersionsAsync("second", "second", "second", "second");
        (await ServiceAsync("rollback", "web")).Succeeded();
        await WaitVersionsAsync("first", "first", "first", "first");
    }

    [Test]
    public async Task An_unpinned_image_is_pulled_and_falls_back_to_the_local_copy_if_the_registry_fails()
    {
        Push("first");
        await CreateAsync("--resolve-image", "never", "--constraint", "node.hostname==host2");
        await WaitVersionsAsync("first");
        Push("second");
        (await ServiceAsync("update", "--force", "web")).Succeeded();
        await WaitVersionsAsync("second");
        Assert.That((await ServiceAsync("ps", "--format", "{{.Notice}}", "web")).Succeeded(), Does.Not.Contain(Old));

        Push("third");
        _registry.Instead = http =>
        {
            http.Response.StatusCode = 503;
            return Task.CompletedTask;
        };
        (await ServiceAsync("update", "--force", "web")).Succeeded();
        await WaitVersionsAsync("second");
        Assert.That((await ServiceAsync("ps", "--format", "{{.Notice}}", "web")).Succeeded(), Does.Contain(Old));
    }

    [Test]
    public async Task The_deploy_webhook_updates_all_tasks_to_the_newest_image()
    {
        Push("first");
        await CreateAsync("--replicas", "2");
        await WaitVersionsAsync("first", "first");
        var address = (await ServiceAsync("hook", "web")).Succeeded();

        Push("second");
        Assert.That(await CallAsync(address), Does.Contain("\"Changed\":true"), "the same tag means another image");
        await WaitVersionsAsync("second", "second");
        Assert.That(await CallAsync(address), Does.Contain("\"Changed\":false"));
        Push("third", "2");
        await CallAsync($"{address}?tag=2");
        await WaitVersionsAsync("third", "third");

        Assert.That(await CallAsync($"{address}?tag=3"), Does.Contain("service web was not updated").And.Contain("manifest unknown"));
        await WaitVersionsAsync("third", "third");
        var history = (await ServiceAsync("history", "web")).Succeeded();
        Assert.That(history.Split('\n').Count(line => line.Contains("hook ")), Is.EqualTo(2), history);
    }

    /// <summary>Calls the webhook like a CI pipeline on another network.</summary>
    private async Task<string> CallAsync(string address)
    {
        var url = new UriBuilder(address) { Host = _cluster.Lab.Address(1) }.Uri;
        return (await _cluster.Lab.ClientAsync("curl", "-sSkm20", "-X", "POST", url.AbsoluteUri)).Succeeded();
    }

    private void Push(string version, string tag = "1") => _registry.Push("team/app", tag,
        [("busybox", File.ReadAllBytes("/bin/busybox")), ("version", Encoding.UTF8.GetBytes(version))], "linux/amd64");

    private async Task CreateAsync(params string[] options)
    {
        var made = await ServiceAsync(["create", "--name", "web", "--with-registry-auth", "--stop-grace-period", "1s", .. options,
            Image, "/busybox", "sleep", "36000"]);
        made.Succeeded();
        Assert.That(made.Errors, Does.Not.Contain("Warning"));
    }

    private Task<ProgramResult> ServiceAsync(params string[] arguments) => Programs.RunAsync("/usr/bin/env",
        [$"DOCKER_CONFIG={_cluster.Manager.Scratch}", _cluster.Manager.Program, "--host", $"unix://{_cluster.Manager.Socket}",
            "service", .. arguments]);

    private async Task WaitVersionsAsync(params string[] expected) => await Eventually.Get(
        $"containers of the versions {string.Join(", ", expected)}", VersionsAsync, seen => seen.SequenceEqual(expected));

    private async Task<string[]> VersionsAsync()
    {
        var versions = new List<string>();
        for (var host = 1; host <= 2; host++)
            foreach (var container in await _cluster.ContainersAsync(host))
                versions.Add((await Programs.RunAsync("docker", "-H", $"unix://{_cluster.Lab.Socket(host)}", "exec", container,
                    "/busybox", "cat", "/version")).Output); // empty when it has just ended
        return [.. versions.Order()];
    }
}
