namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>The images declare <c>VOLUME /app/data</c>, and have their version in a file there.</summary>
[Category("Lab"), NonParallelizable]
internal sealed class ImageVolumeLabTests
{
    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        await Task.WhenAll(from host in (int[])[1, 2] from version in (int[])[0, 1, 2, 3] select BuildAsync(host, version));
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Only_a_written_volume_outlives_an_update_and_a_removal()
    {
        await RunAsync("namespace", "create", "blue");
        const string SavesAtStop = "trap 'echo saved >/app/data/dump; exit' TERM; sleep 999 & wait";
        await Task.WhenAll(CreateAsync("code", "-n", "blue", "app:1"), CreateAsync("cache", "-n", "blue", "app:1", "sh", "-c", SavesAtStop));

        await Task.WhenAll(UpdateAsync("code", "app:2"), UpdateAsync("cache", "app:1", "--force"));
        Assert.That(await ReadAsync("code", "-n", "blue"), Is.EqualTo("2"));
        Assert.That(await ReadAsync("cache", "-n", "blue"), Is.EqualTo("saved 1"));
        foreach (var mode in (string[])["--dry-run", "--detach"])
        {
            var refused = await _cluster.RunAsync("service", "update", mode, "-n", "blue", "--no-resolve-image", "--image", "app:0", "cache");
            Assert.That(refused.Errors, Does.Contain("would hide those of the new one"), mode);
        }
        await UpdateAsync("cache", "app:3", "--storage=/app/data:backing=managed");
        Assert.That(await ReadAsync("cache", "-n", "blue"), Is.EqualTo("saved 1"), "although this image declares no volume");

        await RunAsync("service", "rm", "-n", "blue", "code", "cache");
        await Eventually.Get("the removal of the containers", () => OnEnginesAsync("ps", "-aq", "--filter=label=swarmnet.namespace=blue"), ids => ids.Length == 0);
        await OnEnginesAsync("volume", "prune", "--force");
        var again = await _cluster.RunAsync("service", "create", "--no-resolve-image", "--pull=never", "--name", "cache", "-n", "blue", "app:2");
        Assert.That(again.Errors, Does.Contain("would hide those of the new one"));
        await CreateAsync("cache", "-n", "blue", "app:1");
        Assert.That(await ReadAsync("cache", "-n", "blue"), Is.EqualTo("saved 1"));
        Assert.That(await OnEnginesAsync("volume", "ls", "-q", "--filter=dangling=true"), Has.None.Length.EqualTo(64), "no volume has leaked");

        Task UpdateAsync(string name, string image, params string[] flags) =>
            RunAsync(["service", "update", "-n", "blue", "--no-resolve-image", "--update-monitor=1ms", "--image", image, .. flags, name]);
    }

    [Test]
    [Category("Long")]
    public async Task The_data_is_saved_with_a_named_parent_and_survives_a_restart_of_the_engine()
    {
        if (Programs.Find("restic") is null)
            Assert.Ignore("needs restic");
        await CreateAsync("db", "--constraint=node.hostname==host2", "--mount", "source=files,target=/app", "app:1");
        await WriteAsync("db", "saved");
        var password = Path.Combine(_cluster.Manager.Scratch, "password");
        await File.WriteAllTextAsync(password, "correct horse");
        await RunAsync("secret", "create", "restic", password);
        await RunAsync("volume", "backup", "--repository", $"{_cluster.Manager.Scratch}/repository", "--password-secret", "restic", "files");
        await RunAsync("volume", "backup", "files");
        await Eventually.Get("the task after its backup", () => _cluster.RunAsync("exec", "db", "true"), result => result.ExitCode == 0);
        await WriteAsync("db", "newer");

        await _cluster.Lab.StopEngine(2);
        await _cluster.Lab.StartEngine(2);
        await AwaitDataAsync("newer");
        await RunAsync("volume", "restore", "files");
        await AwaitDataAsync("saved");
        await RunAsync("service", "rm", "db");
        await Eventually.Get("the removal of the volumes", () => _cluster.RunAsync("volume", "rm", "files", "db.app.data-1"), result => result.ExitCode == 0);

        Task AwaitDataAsync(string expected) =>
            Eventually.Get($"the data {expected}", () => _cluster.RunAsync("exec", "db", "cat", "/app/data/row"), read => read.Output.Trim() == expected);
    }

    private async Task BuildAsync(int host, int version)
    {
        var lab = _cluster.Lab;
        await lab.DockerAsync(host, "run", "--network=none", $"--name=v{version}", "busybox:local", "sh", "-c", $"mkdir -p /app/data; echo {version} >/app/data/version");
        await lab.DockerAsync(host, "commit", "--change", version < 3 ? "VOLUME /app/data" : "USER 0", "--change", "CMD sleep 999", $"v{version}", $"app:{version}");
    }

    private async Task<string> RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();

    private Task<string> CreateAsync(string name, params string[] rest) =>
        RunAsync(["service", "create", "--no-resolve-image", "--pull=never", "--init", "--update-monitor=1ms", "--name", name, .. rest]);

    private Task<string> ReadAsync(string name, params string[] flags) => RunAsync(["exec", .. flags, name, "sh", "-c", "cat /app/data/* | xargs"]);

    private async Task WriteAsync(string name, string text)
    {
        await RunAsync("exec", name, "sh", "-c", $"echo {text} >/app/data/row");
        await Eventually.Get("the volume's record", () => RunAsync("volume", "ls", "-q"), names => names.Contains($"{name}.app.data-1"));
    }

    private async Task<string[]> OnEnginesAsync(params string[] arguments) =>
        string.Join('\n', await Task.WhenAll(_cluster.Lab.DockerAsync(1, arguments), _cluster.Lab.DockerAsync(2, arguments)))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
