using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Recovery;

/// <summary>
/// Follows "Restore everything on new hosts" in docs/data/backups.md. Each half has a lab of its own, so only the S3
/// server's data and the user's password files get from the first to the second.
/// </summary>
[Category("Lab")]
[Category("Long")]
[NonParallelizable]
internal sealed class DisasterRecoveryLabTests
{
    private const string Server = "192.0.2.10";
    private const string Repository = $"s3:http://{Server}:8333/backups/site";
    private const string Rows = "SELECT count(*), sum(id) FROM orders";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly int[] Ports = [8333, 18333, 9333, 19333, 8080, 18080, 8888, 18888];

    [Test]
    public async Task Cluster_and_database_are_restored_on_new_hosts_from_S3()
    {
        if (Programs.Find("restic") is null)
            Assert.Ignore("needs restic");
        using var kept = new TemporaryDirectory();
        await BackUpAsync(kept);

        await using var lab = await Lab.UpAsync(2);
        await using var s3 = await StartServerAsync(lab, kept);
        await LoadImagesAsync(lab);
        await using var manager = await DaemonProcess.StartAsync(LabCluster.SetupOf(lab, 1, "docker"));
        await using var worker = await DaemonProcess.StartAsync(LabCluster.SetupOf(lab, 2, "docker"));
        var file = Path.Combine(manager.Scratch, "cluster.bak");
        await ResticAsync(lab, kept, $"dump --no-lock --host swarmnet-cluster latest /cluster.bak >{file}");
        var restored = await manager.SwarmnetAsync(
            "restore", "--passphrase-file", kept.Child("passphrase"), "--advertise-addr", lab.Address(1), file);
        Assert.That((restored.ExitCode, restored.All.Contains("Autolock is on")), Is.EqualTo((0, true)), restored.All);

        var self = (string)(await manager.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!;
        await RunAsync(manager, ["node", "rm", "--force", .. (await RunAsync(manager, "node", "ls", "-q")).Split('\n').Except([self])]);
        await RunAsync(worker, "join", "--token", await RunAsync(manager, "join-token", "-q", "worker"), $"{lab.Address(1)}:2377");
        await Eventually.Get("a task that waits for its volume", () => manager.Api.TasksAsync("db"),
            tasks => tasks.Any(task => task.State == "pending" && task.Error.Contains("volume data")), Patience);
        await Eventually.Get("the new worker", () => RunAsync(manager, "node", "ls", "--format", "{{.Hostname}} {{.Status}}"),
            nodes => nodes.Contains("host2 Ready"));
        Assert.That(await lab.DockerAsync(1, "ps", "-aq") + await lab.DockerAsync(2, "ps", "-aq"), Is.Empty);

        Assert.That(await RunAsync(manager, "volume", "snapshots", "--format", "{{.Kind}}", "data"), Is.EqualTo("stop"));
        await RunAsync(manager, "volume", "restore", "--node", "host2", "data");
        Assert.That(await QueryAsync(manager, Rows), Is.EqualTo("50000|1250025000"));
        await RunAsync(manager, "volume", "backup", "data");

        await ResticAsync(lab, kept, $"restore --host default/data latest --target {kept.Child("plain")}");
        Assert.That(await File.ReadAllTextAsync(kept.Child("plain/_data/PG_VERSION")), Is.EqualTo("17\n"));
        await ResticAsync(lab, kept, "check --read-data");
    }

    private static async Task BackUpAsync(TemporaryDirectory kept)
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        await using var s3 = await StartServerAsync(cluster.Lab, kept);
        await LoadImagesAsync(cluster.Lab);
        var manager = cluster.Manager;
        await File.WriteAllTextAsync(kept.Child("passphrase"), "a passphrase for the state\n");
        foreach (var (name, value) in new[] { ("restic", "a password\n"), ("s3-id", SeaweedServer.AccessKey), ("s3-key", SeaweedServer.SecretKey) })
        {
            await File.WriteAllTextAsync(kept.Child(name), value);
            await RunAsync(manager, "secret", "create", name, kept.Child(name));
        }
        await RunAsync(manager, "update", "--autolock=true");
        await RunAsync(manager, "service", "create", "-d", "--name", "db", "--no-resolve-image", "--stop-grace-period", "1m",
            "--secret", "restic", "-e", "POSTGRES_PASSWORD_FILE=/run/secrets/restic",
            "--health-cmd", "pg_isready -h 127.0.0.1 -U postgres", "--health-interval", "2s", "--health-start-period", "3m",
            "--mount", "source=data,target=/var/lib/postgresql/data", "postgres:17");
        await QueryAsync(manager, "CREATE TABLE orders AS SELECT generate_series(1, 50000) AS id");

        await RunAsync(manager, "volume", "backup", "--repository", Repository, "--password-secret", "restic",
            "--access-key-secret", "s3-id", "--secret-key-secret", "s3-key", "--schedule", "@yearly", "--keep-daily", "7", "data");
        await RunAsync(manager, "volume", "backup", "--cluster", "--like", "data", "--passphrase-file", kept.Child("passphrase"));
        await RunAsync(manager, "volume", "backup", "data");
        Assert.That(await QueryAsync(manager, Rows), Is.EqualTo("50000|1250025000"));
        await RunAsync(manager, "volume", "backup", "--cluster");
        Assert.That(manager.ReadLog() + cluster.Daemon(2).ReadLog(), Does.Not.Contain(SeaweedServer.SecretKey).And.Not.Contain("a password"));
    }

    private static Task<SeaweedServer> StartServerAsync(Lab lab, TemporaryDirectory kept) =>
        SeaweedServer.StartAsync(kept.Child("s3"), Server, Ports, [.. lab.RunIn(1)[..^2], "client"]);

    private static async Task LoadImagesAsync(Lab lab)
    {
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(lab.DockerAsync(1, "load", "-qi", images), lab.DockerAsync(2, "load", "-qi", images));
    }

    private static async Task ResticAsync(Lab lab, TemporaryDirectory kept, string arguments) =>
        (await Programs.RunAsync(lab.RunIn(1)[0],
        [
            .. lab.RunIn(1)[1..], "env", "-i", $"RESTIC_REPOSITORY={Repository}", $"RESTIC_PASSWORD_FILE={kept.Child("restic")}",
            $"AWS_ACCESS_KEY_ID={SeaweedServer.AccessKey}", $"AWS_SECRET_ACCESS_KEY={SeaweedServer.SecretKey}",
            "sh", "-c", $"{Programs.Find("restic")} --no-cache {arguments}",
        ])).Succeeded();

    private static async Task<string> QueryAsync(DaemonProcess manager, string query)
    {
        await manager.Api.WaitRunningAsync("db", 1, Patience);
        return await RunAsync(manager, "exec", "db", "psql", "-U", "postgres", "-Atc", query);
    }

    private static async Task<string> RunAsync(DaemonProcess daemon, params string[] arguments)
    {
        var result = await daemon.SwarmnetAsync(arguments);
        await TestContext.Out.WriteLineAsync($"$ swarmnet {string.Join(' ', arguments.Take(2))}\n{result.Errors}");
        return result.Succeeded();
    }
}
