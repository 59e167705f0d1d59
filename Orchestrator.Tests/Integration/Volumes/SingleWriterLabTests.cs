namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>PostgreSQL under writes, with an image name that supplies no default.</summary>
[Category("Lab")]
internal sealed class SingleWriterLabTests
{
    private const string Image = "example/shop-store:1";
    private const string Target = "/var/lib/postgresql/data";

    [Test]
    public async Task No_command_starts_a_second_server_or_loses_a_row()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1);
        var database = new MovingDatabase(cluster);
        await database.DeployAsync(Image, "--single-writer", Target, "--update-order", "start-first");
        string[] create =
        [
            "service", "create", "-d", "--no-resolve-image", "--pull", "never", "--name", "second",
            "--mount", $"source=data,target={Target}",
        ];

        await AssertRefusedAsync("service", "scale", "-d", "db=2");
        await AssertRefusedAsync([.. create, "--single-writer", Target, Image]);
        await AssertRefusedAsync([.. create, Image]);

        await database.RunAsync([.. create, "--mode", "replicated-job", "--single-writer", Target, Image]);
        await Eventually.Get("the job's wait", () => database.RunAsync("service", "ps", "--no-trunc", "second"),
            text => text.Contains("waiting for task db.1", StringComparison.Ordinal));
        await database.RunAsync("service", "rm", "second");

        var command = await cluster.RunAsync("exec", "--new", "db", "rm", $"{Target}/postmaster.pid");
        Assert.That(command.Errors, Does.Contain("Read-only file system"));

        var before = await database.ServersAsync();
        await database.RunAsync("service", "update", "--quiet", "--force", "--update-monitor", "1s", "db");
        Assert.That(await database.ServersAsync(), Is.Not.EqualTo(before));
        await database.AssertNoRowIsLostAsync(host: 1);

        async Task AssertRefusedAsync(params string[] arguments) =>
            Assert.That((await cluster.RunAsync(arguments)).Errors, Does.Contain("allows a single writer"));
    }
}
