using System.Diagnostics;
using System.Text.RegularExpressions;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>The dump presets against real servers, which initialize themselves as their official images do.</summary>
/// <remarks>The servers of one preset share a lab, because loading their image takes longer than any step.</remarks>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class DatabaseServerTests : ManualTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    [Test]
    public Task PostgreSQL_is_proven_and_restored() =>
        ProveAsync(DatabaseServer.Postgres, DatabaseServer.PostGis, DatabaseServer.Timescale, DatabaseServer.PgCron);

    [Test]
    public Task MariaDB_is_proven_and_restored() => ProveAsync(DatabaseServer.MariaDb);

    [Test]
    public Task MySQL_is_proven_and_restored() => ProveAsync(DatabaseServer.MySql);

    [Test]
    public Task MongoDB_is_proven_and_restored() =>
        ProveAsync(DatabaseServer.MongoDb, DatabaseServer.MongoDbReplicaSet);

    /// <param name="servers">the first has the name of the preset</param>
    private async Task ProveAsync(params DatabaseServer[] servers)
    {
        var (first, preset) = (servers[0], servers[0].Name);
        await StartHostsAsync(preset);
        await Task.WhenAll(servers.Select(server => StartAsync(server, preset)));

        await ExecuteAsync(first, first.Fault);
        await Task.WhenAll(servers.Select(BackUpAsync));
        await AwaitRestoreTestAsync(first, "test failed");
        await AwaitAsync("swarmnet doctor", $"(?s)the dump of volume {preset} cannot be restored.*{first.FaultError}");
        await ExecuteAsync(first, first.Repair);
        await BackUpAsync(first);
        foreach (var server in servers)
            await AwaitRestoreTestAsync(server, @"Last restore: [\w ]+ ago\s*$");

        if (preset != "mysql") // the previous release lacks this preset
            await Task.WhenAll(servers.Select(server => RestoreReleasedDumpAsync(server, preset)));

        await Task.WhenAll(servers.Select(BackUpAsync));
        await RunAsync("swarmnet node update --availability active host1");
        await Lab.Cut(2);
        await Cluster.WaitNodeAsync(2, "down");
        await RunLongAsync("swarmnet node replace --force host2");
        await Task.WhenAll(servers.Select(AwaitDataAsync));
    }

    /// <summary>Only host 2 accepts tasks.</summary>
    private async Task StartHostsAsync(string preset)
    {
        var cache = new ProcessStartInfo($"{Programs.RepositoryRoot}/scripts/lab-cache", ["server", preset]);
        var archive = (await Programs.RunAsync(cache, Patience)).Succeeded();
        await StartClusterAsync(hosts: 2, overlay2Hosts: [1, 2]);
        await Task.WhenAll(Enumerable.Range(1, 2)
            .Select(host => RunLongAsync($"docker -H unix://{Lab.Socket(host)} load -qi {archive}")));
        await RunAsync("""
            swarmnet node update --availability pause host1
            printf long-password | swarmnet secret create pw -
            printf replicasetkey | swarmnet secret create key -
            """);
    }

    private async Task StartAsync(DatabaseServer server, string preset)
    {
        var name = server.Name;
        await RunLongAsync($"""
            swarmnet config create {name} - <<<{ShellWords.Quote(server.InitScript)}
            swarmnet network create -d overlay {name}
            {Create} --name {name} --network name={name},alias=db --init --pull missing --secret pw \
              --config source={name},target=/docker-entrypoint-initdb.d/init.sql \
              --mount src={name},dst={server.Directory} {server.Service}
            swarmnet volume backup --repository {Repository}/{name} --password-secret pw --dump {preset} {name}
            """);
        await ExecuteAsync(server, server.Data);
        await AwaitDataAsync(server);
    }

    /// <summary>Restores a dump of version 0.6's preset over damaged data.</summary>
    private async Task RestoreReleasedDumpAsync(DatabaseServer server, string preset)
    {
        var words = ReleasedDumps.Of(preset)["Command"]!.AsArray().Select(word => word!.GetValue<string>());
        var command = $"env -u PGHOST -u MARIADB_HOST {string.Join(' ', words.Select(ShellWords.Quote))}";
        await RunLongAsync($"""
            swarmnet volume backup --command {ShellWords.Quote(command)} {server.Name}
            swarmnet volume backup {server.Name}
            swarmnet volume backup --dump {preset} --restore-test=false {server.Name}
            """);
        await ExecuteAsync(server, server.Damage);
        Assert.That(await RunAsync($"swarmnet exec {server.Name} {server.Check}"), Is.Not.EqualTo("100"));
        await RunLongAsync($"swarmnet volume restore {server.Name}");
        await AwaitDataAsync(server);
    }

    private Task<string> BackUpAsync(DatabaseServer server) => RunLongAsync($"swarmnet volume backup {server.Name}");

    private Task<string> ExecuteAsync(DatabaseServer server, string script) =>
        RunAsync($"swarmnet exec -i {server.Name} {server.Client} <<<{ShellWords.Quote(script)}");

    private Task AwaitDataAsync(DatabaseServer server) =>
        AwaitAsync($"swarmnet exec {server.Name} {server.Check}", "^100$");

    private async Task AwaitRestoreTestAsync(DatabaseServer server, string pattern) => await Eventually.Get(
        $"the restore test of {server.Name}",
        () => TryAsync($"swarmnet volume backup --show {server.Name} | grep '^Last restore'"),
        result => Regex.IsMatch(result.Output, pattern), Patience, pauseMs: 250);

    /// <summary>For the steps that load an image or initialize a database.</summary>
    private async Task<string> RunLongAsync(string script)
    {
        var start = new ProcessStartInfo(Shell[0], [.. Shell[1..], "bash", "-ec", $"PATH=~:$PATH; cd; {script}"]);
        var result = await Programs.RunAsync(start, Patience);
        await TestContext.Out.WriteLineAsync($"{result}");
        return result.Succeeded();
    }
}
