using System.Diagnostics;
using Orchestrator.Tests.Support.Upgrades;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>The dump presets against real servers, which initialize themselves as their official images do.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class DatabaseServerTests : ManualTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    private static readonly Dictionary<string, DatabaseServer> Servers = new()
    {
        ["postgres"] = DatabaseServer.Postgres, ["postgis"] = DatabaseServer.PostGis,
        ["timescaledb"] = DatabaseServer.Timescale, ["pg_cron"] = DatabaseServer.PgCron,
        ["mariadb"] = DatabaseServer.MariaDb, ["mysql"] = DatabaseServer.MySql,
        ["mongodb"] = DatabaseServer.MongoDb, ["replica-set"] = DatabaseServer.MongoDbReplicaSet,
    };

    private DatabaseServer _server = null!;

    private static IEnumerable<string> Names => Servers.Keys;

    [Test]
    public async Task Rows_and_accounts_return_after_a_lost_host([ValueSource(nameof(Names))] string name)
    {
        await StartAsync(name, hosts: 2);
        if (_server.Preset != "mysql") // the previous release lacks this preset
            await RestoreReleasedDumpAsync();
        await RunAsync($"swarmnet volume backup --dump {_server.Preset} data");
        await RunLongAsync("swarmnet volume backup data");

        await RunAsync("swarmnet node update --availability active host1");
        await Lab.Cut(2);
        await Cluster.WaitNodeAsync(2, "down");
        await RunLongAsync("swarmnet node replace --force host2");
        await AwaitDataAsync();
    }

    [Test]
    public async Task A_dump_that_cannot_be_loaded_fails_its_restore(
        [Values("postgres", "mariadb", "mysql", "mongodb")] string name)
    {
        await StartAsync(name, hosts: 1);
        await ExecuteAsync(_server.Fault);
        await RunAsync($"swarmnet volume backup --dump {_server.Preset} data");
        await RunLongAsync("swarmnet volume backup data");

        Assert.That(
            await RunLongAsync("! swarmnet volume restore --from data spare 2>&1"), Does.Contain(_server.FaultError));
    }

    /// <summary>Runs the server on the last host, with its data and a policy that still copies files.</summary>
    private async Task StartAsync(string name, int hosts)
    {
        _server = Servers[name];
        var cache = new ProcessStartInfo($"{Programs.RepositoryRoot}/scripts/lab-cache", ["server", _server.Preset]);
        var archive = (await Programs.RunAsync(cache, Patience)).Succeeded();
        await StartClusterAsync(hosts, overlay2Hosts: [.. Enumerable.Range(1, hosts)]);
        for (var host = 1; host <= hosts; host++)
            await RunLongAsync($"docker -H unix://{Lab.Socket(host)} load -qi {archive}");
        if (hosts > 1)
            await RunAsync("swarmnet node update --availability pause host1");
        await RunLongAsync($"""
            printf long-password | swarmnet secret create pw -
            printf replicasetkey | swarmnet secret create key -
            swarmnet config create init - <<<{ShellWords.Quote(_server.InitScript)}
            swarmnet network create -d overlay net
            {Create} --name db --network net --init --pull missing --secret pw {_server.Service}
            swarmnet volume backup --repository {Repository} --password-secret pw data
            """);
        await ExecuteAsync(_server.Data);
        await AwaitDataAsync();
    }

    /// <summary>Restores a dump of the previous release's preset over damaged data.</summary>
    private async Task RestoreReleasedDumpAsync()
    {
        var words = ReleasedDumps.Of(_server.Preset)["Command"]!.AsArray().Select(word => ShellWords.Quote($"{word}"));
        var command = $"env -u PGHOST -u MARIADB_HOST {string.Join(' ', words)}";
        await RunLongAsync($"""
            swarmnet volume backup --command {ShellWords.Quote(command)} data
            swarmnet volume backup data
            swarmnet volume backup --dump {_server.Preset} data
            """);
        await ExecuteAsync(_server.Damage);
        Assert.That(await RunAsync($"swarmnet exec db {_server.Check}"), Is.Not.EqualTo("100"));
        await RunLongAsync("swarmnet volume restore data");
        await AwaitDataAsync();
    }

    private Task<string> ExecuteAsync(string script) =>
        RunAsync($"swarmnet exec -i db {_server.Client} <<<{ShellWords.Quote(script)}");

    private Task AwaitDataAsync() => AwaitAsync($"swarmnet exec db {_server.Check}", "^100$");

    /// <summary>For the steps that load an image or initialize a database.</summary>
    private async Task<string> RunLongAsync(string script)
    {
        var start = new ProcessStartInfo(Shell[0], [.. Shell[1..], "bash", "-ec", $"PATH=~:$PATH; cd; {script}"]);
        var result = await Programs.RunAsync(start, Patience);
        await TestContext.Out.WriteLineAsync($"{result}");
        return result.Succeeded();
    }
}
