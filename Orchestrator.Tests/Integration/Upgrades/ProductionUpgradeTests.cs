using Orchestrator.Tests.Integration.Networks;
using Orchestrator.Tests.Integration.Volumes;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>Upgrades three managers host by host, with a domain, a pod, an image's volume and backups. The volumes are on host3.</summary>
[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class ProductionUpgradeTests
{
    private const string Domain = "site.lab.test";

    private static readonly int[] Hosts = [1, 2, 3];

    private LabCluster _cluster = null!;

    private Lab Lab => _cluster.Lab;

    [SetUp]
    public async Task StartAsync()
    {
        if (Programs.Find("restic") is null)
            Assert.Ignore("needs restic");
        _cluster = await LabCluster.StartAsync(
            ClientKind.Swarmnet, Hosts.Length, program: ReleasedVersion.Require(ReleasedVersion.Previous));
        await _cluster.PromoteAllAsync();
        var password = Path.Combine(_cluster.Manager.Scratch, "password");
        await File.WriteAllTextAsync(password, "correct horse");
        await _cluster.MustAsync($"secret create restic {password}");
        await CreateAsync("site", $"--domain {Domain} --domain-tls off --http-port 80 --replicas 2", replicas: 2);
        await CreateAsync("pod", "--sidecar name=side,image=busybox:local");
        var container = await Lab.DockerAsync(3, "create", "nginx:latest");
        await Lab.DockerAsync(3, "commit", "--change", "VOLUME /data", container.Trim(), "cache:1");
        await Lab.DockerAsync(3, "rm", container.Trim());
        await CreateAsync("cache", "--constraint node.hostname==host3 --pull never", image: "cache:1");
        await RunAsync("exec", "cache", "sh", "-c", "echo saved >/data/row");
        await CreateWithBackupAsync("db");
        await CreateWithBackupAsync("dumped", "--command", "cat /data/row");
        await CreateWithBackupAsync("uploads", "--consistency", "live", "--keep-last", "2");
    }

    [TearDown]
    public async Task StopAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task No_request_fails_the_schedule_continues_and_the_old_snapshots_restore()
    {
        await ScheduleAsync("*/15 * * * * *");
        await Task.WhenAll(Hosts.Select(WaitForDomainAsync));
        var containers = await _cluster.AllContainersAsync();
        var tasks = await RunningTasksAsync();
        await using var load = SteadyLoad.Start(Lab.Client, Hosts.Select(host => Lab.At(host, 80)), 20, host: Domain);

        foreach (var host in Hosts)
        {
            await UpgradeAsync(host);
            await WaitForScheduledBackupAsync();
            await load.AnsweredMoreAsync(40);
        }

        var result = await load.EndAsync();
        Assert.That(result.Failures, Is.Empty);
        Assert.That(result.Answers.Keys, Is.EqualTo(new[] { "ok" }));
        Assert.That(await _cluster.AllContainersAsync(), Is.EqualTo(containers), "an upgrade restarts no container");
        Assert.That(await RunningTasksAsync(), Is.EquivalentTo(tasks), "an upgrade replaces no task");

        await RunAsync("service", "update", "--force", "--update-monitor", "1s", "cache");
        Assert.That(await RunAsync("exec", "cache", "cat", "/data/row"), Is.EqualTo("saved"));

        await ScheduleAsync("");
        await CheckRestoreAsync("db");
        await CheckRestoreAsync("dumped", "--command", "tee /data/row");
        await CheckRestoreAsync("uploads");
    }

    private async Task<string> RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();

    private async Task<(string Task, string Container, int Pid)[]> RunningTasksAsync() =>
        [.. (await _cluster.Api.RunningAsync()).Select(task => (task.Id, task.ContainerId, task.Pid))];

    private async Task CreateAsync(string name, string flags, int replicas = 1, string image = "nginx:latest")
    {
        await _cluster.MustAsync($"service create -d --no-resolve-image --name {name} {flags} {image}");
        await _cluster.Api.WaitRunningAsync(name, replicas);
    }

    /// <summary>The service and its volume have the same name.</summary>
    private async Task CreateWithBackupAsync(string name, params string[] policy)
    {
        await CreateAsync(name, $"--constraint node.hostname==host3 --mount source={name},target=/data");
        await RunAsync("exec", name, "sh", "-c", "echo saved >/data/row");
        var repository = Path.Combine(_cluster.Manager.Scratch, "repository");
        await RunAsync(["volume", "backup", "--repository", repository, "--password-secret", "restic", .. policy, name]);
        await RunAsync("volume", "backup", name);
        await _cluster.Api.WaitRunningAsync(name, 1);
    }

    private Task<string> ScheduleAsync(string schedule) => RunAsync("volume", "backup", "--schedule", schedule, "uploads");

    private async Task WaitForDomainAsync(int host)
    {
        using var client = Lab.Client.Http(TimeSpan.FromSeconds(5), keepsConnection: false);
        client.DefaultRequestHeaders.Host = Domain;
        await Eventually.Get(
            $"the domain on host{host}", () => client.GetStringAsync(new Uri($"http://{Lab.Address(host)}/ok")),
            body => body.Trim() == "ok");
    }

    private async Task UpgradeAsync(int host)
    {
        var daemon = _cluster.Daemon(host);
        await daemon.TerminateAsync();
        daemon.Program = Programs.Swarmnet;
        await daemon.StartAgainAsync();
        await daemon.WaitReachableAsync(Hosts.Length);
        await _cluster.WaitNodeAsync(host, "ready");
    }

    private async Task WaitForScheduledBackupAsync()
    {
        var before = await LastBackupAsync();
        await Eventually.Get("a scheduled backup", LastBackupAsync, last => last != before);

        async Task<string?> LastBackupAsync() =>
            (string?)(await _cluster.Api.ReadAsync("/swarmnet/v1/volumes/uploads"))["Backup"]!["LastBackup"];
    }

    private async Task CheckRestoreAsync(string name, params string[] flags)
    {
        await RunAsync("exec", name, "sh", "-c", "echo overwritten >/data/row");
        await RunAsync(["volume", "restore", .. flags, name]);
        await Eventually.Get($"the saved row of {name}", () => _cluster.RunAsync("exec", name, "cat", "/data/row"),
            read => read.Output.Trim() == "saved");
    }
}
