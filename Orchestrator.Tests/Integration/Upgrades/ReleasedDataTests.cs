using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.LogArchive;
using Orchestrator.Core.Security;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Tests.Integration.Chaos;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>Data stored by a released version opens without loss and gains this version's features.</summary>
/// <param name="commit">names the folder of the data</param>
/// <param name="minor">the release is version 0.MINOR</param>
[TestFixture("34b414c", 1), TestFixture("e38a8a5", 2), TestFixture("869349d", 3)]
[TestFixture("a9e4400", 4), TestFixture("ed24a97", 5), TestFixture("dab402b", 6), TestFixture("c17cfde", 7)]
internal sealed class ReleasedDataTests(string commit, int minor)
{
    private readonly string _data = Path.Combine(AppContext.BaseDirectory, "Testdata", "upgrade", commit);
    private DaemonProcess _daemon = null!;
    private Lab? _lab;

    private bool IsFirst => minor == 1;

    private bool HasFacts => minor >= 3;

    /// <summary>Services with networks change their host, so they get a lab host.</summary>
    [SetUp]
    public async Task BeginAsync()
    {
        _lab = IsFirst ? null : await Lab.HostsAsync(1);
        _daemon = DaemonProcess.Prepare(new DaemonSetup { Hostname = "old1", Prefix = _lab?.RunIn(1) ?? [] });
    }

    [TearDown]
    public async Task EndAsync()
    {
        try
        {
            if (_daemon is not null)
                await _daemon.DisposeAsync();
        }
        finally
        {
            if (_lab is not null)
                await _lab.DisposeAsync();
        }
    }

    [Test]
    public async Task Its_data_directory_opens_and_its_services_run_again()
    {
        await ExtractAsync();
        if (minor >= 7)
            await CheckLogArchiveAsync();
        var stored = Path.Combine(_daemon.DataDirectory, "node.json");
        await File.WriteAllTextAsync(stored, (await File.ReadAllTextAsync(stored)).Replace(":25377", ":0"));
        await _daemon.StartAgainAsync();
        await CheckAsync();
        var node = JsonNode.Parse(await ReadAsync("node.json"))![0]!;
        var shown = await _daemon.Api.ReadAsync($"/nodes/{(string)node["ID"]!}");
        Assert.That(Missing(node["Spec"]!, shown["Spec"], "Spec"), Is.Empty);
        await _daemon.Api.WaitRunningAsync("web", IsFirst ? 3 : 2);
        if (minor == 2)
            await Eventually.True("a process for each of the 9 tasks", () => _daemon.TaskProcesses().Length == 9);
        if (HasFacts)
            await CheckNodeDataAsync();
        if (minor >= 6)
            await CheckOneShotAsync("ledger_migrate", "ledger_app", "ledger_book");
        if (minor >= 7)
        {
            await CheckOneShotAsync("setup_step", "setup_app", "setup_steps");
            await CheckSharedVolumeAsync();
        }
        (await _daemon.Api.UpdateAsync("web", spec => spec["Mode"]!["Replicated"]!["Replicas"] = 4)).Succeeded();
        await _daemon.Api.WaitRunningAsync("web", 4);
        await CheckSecretsAsync();
    }

    [Test]
    public async Task Its_backup_is_restored()
    {
        await _daemon.StartAgainAsync();
        var passphrase = Path.Combine(_daemon.Scratch, "passphrase");
        await File.WriteAllTextAsync(passphrase, "correct horse battery");
        (await _daemon.SwarmnetAsync("restore", "--passphrase-file", passphrase, "--listen-addr", "127.0.0.1:0",
            Path.Combine(_data, "old.bak"))).Succeeded();
        await CheckAsync();
        await CheckSecretsAsync();
    }

    /// <summary>Managers of both versions must reach the same state from the same log entries.</summary>
    [Test]
    public async Task Replaying_a_released_log_reproduces_its_snapshot()
    {
        await ExtractAsync();
        var node = (string)JsonNode.Parse(await ReadAsync("node.json"))![0]!["ID"]!;
        var member = RecoveredMember.Open(Path.Combine(_daemon.DataDirectory, "raft"), node);
        Assert.That(member.SnapshotIndex, Is.GreaterThan(0));
        Assert.That(member.Replayed(member.SnapshotIndex).Bytes, Is.EqualTo(member.StateAt(member.SnapshotIndex).Bytes));
    }

    private Task<string> ReadAsync(string file) => File.ReadAllTextAsync(Path.Combine(_data, file));

    private async Task ExtractAsync()
    {
        var parent = Path.GetDirectoryName(_daemon.DataDirectory)!;
        (await Programs.RunAsync("tar", "xzf", Path.Combine(_data, "data.tar.gz"), "-C", parent)).Succeeded();
    }

    private async Task CheckAsync()
    {
        foreach (var service in JsonNode.Parse(await ReadAsync("inspect.json"))!.AsArray())
        {
            var shown = await _daemon.Api.ReadAsync($"/services/{(string)service!["ID"]!}?insertDefaults=true");
            foreach (var part in (string[])["ID", "CreatedAt", "Spec", "PreviousSpec"])
                Assert.That(Missing(service[part]!, shown[part], part), Is.Empty);
            Assert.That(Addresses(shown), Is.SupersetOf(Addresses(service)));
        }
        foreach (var kind in IsFirst ? [] : (string[])["networks", "secrets", "configs", "hooks"])
            await CheckObjectsAsync(kind);
        var token = (string)(await _daemon.Api.ReadAsync("/swarm"))["JoinTokens"]!["Worker"]!;
        Assert.That(token, Is.EqualTo((await ReadAsync("worker-token")).Trim()));
        await Eventually.Get("the network that a new cluster has", () => _daemon.Api.ReadAsync("/networks"),
            networks => networks.AsArray().Any(network => (string?)network!["Name"] == "ingress"));
        Assert.That((await _daemon.Api.ReadAsync("/swarm"))["Spec"]!["Labels"]?["swarmnet.volume-failover"], Is.Null);
        if (HasFacts)
            await CheckFactsAsync();
        if (minor >= 5)
            await Eventually.Get("the task that cannot be placed",
                () => _daemon.SwarmnetAsync("service", "ps", "--no-trunc", "unplaced"),
                tasks => tasks.Output.Contains("no suitable node", StringComparison.Ordinal));
        if (minor >= 6)
            await CheckClaimAndStackAsync();
        if (minor >= 7)
            await CheckSetupStepAndPathsAsync();
    }

    private async Task CheckClaimAndStackAsync()
    {
        var secondWriter = await _daemon.SwarmnetAsync("service", "scale", "-d", "claimed=2");
        Assert.That(secondWriter.ExitCode, Is.Not.Zero);
        Assert.That(secondWriter.Errors, Does.Contain("volume claim, which allows a single writer"));
        Assert.That((await _daemon.Api.TasksAsync("ledger_migrate")).Select(task => task.State),
            Is.EqualTo(new[] { "complete" }));
    }

    private async Task CheckSetupStepAndPathsAsync()
    {
        var step = await _daemon.Api.ReadAsync("/services/setup_step");
        Assert.That((string?)step["OneShot"]?["State"], Is.EqualTo("completed"));
        foreach (var (service, path) in new[] { ("bound", "srv"), ("site_app", "site/data") })
        {
            // Only a bound path is refused in this way.
            var reset = await _daemon.SwarmnetAsync("volume", "reset", $"/tmp/swarmnet-release/{path}");
            Assert.That(reset.Errors, Does.Contain($"belongs to service {service}:"));
        }
    }

    /// <summary>The application starts again, and the completed one-shot of its stack does not.</summary>
    private async Task CheckOneShotAsync(string oneShot, string application, string volume)
    {
        await Eventually.Get($"a task of {application}", () => _daemon.SwarmnetAsync("exec", application, "true"),
            result => result.ExitCode == 0);
        var runs = Path.Combine(_daemon.DataDirectory, "volumes", volume, "_data", "runs");
        Assert.That(await File.ReadAllLinesAsync(runs), Is.EqualTo(new[] { "ran" }));
        Assert.That(await _daemon.Api.TasksAsync(oneShot), Has.Length.EqualTo(1));
    }

    private async Task CheckSharedVolumeAsync()
    {
        await _daemon.Api.WaitRunningAsync("setup_app", 2);
        var copy = (await _daemon.Api.ReadAsync("/swarmnet/v1/volumes/setup_steps"))["Copies"]!.AsArray().Single()!;
        Assert.That((bool?)copy["PerNode"], Is.False);
        Assert.That(copy["UsedBy"]!.AsArray().GetValues<string>(), Is.EquivalentTo(["setup_app.1", "setup_app.2"]));
    }

    /// <summary>Reads the files without a daemon, which deletes the lines once their retention has passed.</summary>
    private async Task CheckLogArchiveAsync()
    {
        var files = new ArchiveDirectory(Path.Combine(_daemon.DataDirectory, "log-archive"), DiskEncryption.None);
        files.Load(damaged: path => Assert.Fail($"{path} cannot be read whole"));
        using var archive = new ArchiveStore(files, "reader", TimeProvider.System, NullLogger.Instance);
        var view = await ArchiveView.OpenAsync(archive, group => group.Name == "setup_step", default);
        var lines = view.ReadAsync(new ArchiveQuery(view.Groups), default)
            .Where(found => found.Record.Kind == RecordKind.Stdout)
            .Select(found => Encoding.UTF8.GetString(found.Record.Content.Span));
        Assert.That(await lines.ToListAsync(), Is.EqualTo(["archived-line\n"]));
    }

    private async Task CheckFactsAsync()
    {
        // One fact is a word of a command in the stored files, which they now show only on request.
        const string script = """
            program=$1 host=$2
            s() { [ "$1 $2" != 'stack config' ] || set -- "$@" --show-values; "$program" -H "$host" "$@"; }
            . "$0"; facts
            """;
        var facts = await Programs.RunAsync(
            "bash", "-c", script, Path.Combine(_data, "facts.sh"), Programs.Swarmnet, $"unix://{_daemon.Socket}");
        // No release has listed the bound paths among its volumes.
        var lines = facts.Succeeded().Split('\n').Where(line => !line.StartsWith("host-path.", StringComparison.Ordinal));
        Assert.That(string.Join('\n', lines), Is.EqualTo((await ReadAsync("facts.txt")).Trim()));
    }

    /// <summary>Checks the node-local data, which a data directory contains and a backup does not.</summary>
    private async Task CheckNodeDataAsync()
    {
        var row = (await ReadAsync("volume-row")).Trim();
        await Eventually.Get("the volume's data in its task", () => _daemon.SwarmnetAsync("exec", "db", "cat", "/mnt/row"),
            result => result.Output.Trim() == row);
        await Eventually.Get("the pod's sidecar", () => _daemon.SwarmnetAsync("exec", "-c", "side", "pod", "true"),
            result => result.ExitCode == 0);
        Assert.That((await _daemon.SwarmnetAsync("audit")).Succeeded(), Does.Match("create service.*pod"));
    }

    private static string[] Addresses(JsonNode service) =>
        [.. (service["Endpoint"]?["VirtualIPs"]?.AsArray() ?? []).Select(entry => (string?)entry!["Addr"]).OfType<string>()];

    private async Task CheckObjectsAsync(string kind)
    {
        foreach (var stored in JsonNode.Parse(await ReadAsync($"{kind}.json"))!.AsArray().Cast<JsonObject>())
        {
            // These fields change with tasks, events and deliveries.
            foreach (var changing in (string[])["Containers", "Peers", "Done", "Problem", "Version"])
                stored.Remove(changing);
            var path = $"/{kind}/{stored["ID"] ?? stored["Id"]}";
            Assert.That(Missing(stored, await _daemon.Api.ReadAsync(path), path), Is.Empty);
        }
    }

    /// <summary>Reads the log that the daemon leaves: the API shows no secret, and rejects the token once it expires.</summary>
    private async Task CheckSecretsAsync()
    {
        if (IsFirst)
            return;
        var node = (string)(await _daemon.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!;
        await _daemon.Kill9Async();
        var member = RecoveredMember.Open(Path.Combine(_daemon.DataDirectory, "raft"), node);
        var state = member.StateAt(member.LastIndex).Store;
        var versions = state.Secrets.Values.Where(secret => secret.Name == "password").OrderBy(secret => secret.Number);
        Assert.That(versions.Select(secret => Encoding.UTF8.GetString(secret.Data.Span).Trim()), Is.EqualTo(new[] { "first", "second" }));
        var token = AccessToken.TryParse((await ReadAsync("ui-token")).Trim())!;
        var stored = state.WebUiTokens[token.Id];
        var year = minor >= 5 ? 2028 : 2027;
        Assert.That((token.Matches(stored.Digest), stored.IsReadOnly, stored.ExpiresAt.Year),
            Is.EqualTo((true, true, year)));
    }

    /// <summary>Lists recorded values that are now missing or different. Additional fields are allowed.</summary>
    private static IEnumerable<string> Missing(JsonNode expected, JsonNode? shown, string path) => expected switch
    {
        JsonObject parts => parts.SelectMany(part => Missing(part.Value!, shown?[part.Key], $"{path}.{part.Key}")),
        JsonArray items => items.SelectMany((item, at) =>
            Missing(item!, (shown as JsonArray)?.ElementAtOrDefault(at), $"{path}[{at}]")),
        _ => JsonNode.DeepEquals(expected, shown) ? [] : [$"{path}: was {expected}, is {shown?.ToJsonString() ?? "gone"}"],
    };
}
