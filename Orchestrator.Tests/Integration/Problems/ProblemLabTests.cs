using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Integration.Images;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Integration.Problems;

/// <summary>
/// Causes problems in real clusters, runs the commands that their events print, and expects one event at each end. The
/// test itself does what a fix describes in words.
/// </summary>
[Category("Lab"), Category("Long"), FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed partial class ProblemLabTests
{
    private const string Image = "busybox:local";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private LabCluster _cluster = null!;

    private string Folder => _cluster.Manager.Scratch;

    [TearDown]
    public async Task DownAsync() => await _cluster.DisposeAsync();

    [Test]
    public async Task Problems_of_services_resolve_with_their_fixes()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        await RunAsync("node", "update", "--availability", "pause", "host2");
        await CreateAsync("pair", "--init", "--replicas", "2", Image, "sleep", "9000");
        await RunAsync("node", "update", "--availability", "active", "host2");
        await ExpectAsync(
            FixAsync("placement/pair", "rebalance"), PendingAsync(), OutOfMemoryAsync(), GracePeriodAsync(), UpdateAsync(),
            DeploymentAsync(), JobAsync(), RouteAsync(), CertificateAsync(), CredentialAsync(), ImageAsync(), BackupAsync());
    }

    [Test]
    public async Task Problems_of_hosts_resolve_with_their_fixes()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3);
        await _cluster.Lab.StopEngine(2);
        await _cluster.Daemon(3).TerminateAsync();
        var (second, third) = (await _cluster.NodeIdAsync(2), await RunAsync("node", "inspect", "-f", "{{.ID}}", "host3"));
        await ExpectAsync(
            OnHostAsync($"engine/{second}", "systemctl restart docker", () => _cluster.Lab.StartEngine(2)),
            OnHostAsync($"node/{third}", "systemctl start swarmnet", _cluster.Daemon(3).StartAgainAsync));
    }

    [Test]
    public async Task A_shortage_resolves_with_its_fix([Values("disk", "memory")] string resource)
    {
        using var folder = new TemporaryDirectory();
        var settings = Path.Combine(folder.Path, "swarmnet.json");
        await File.WriteAllTextAsync(settings, $$"""{"min-free-{{resource}}":"100%"}""");
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, arguments: ["--config", settings]);
        await ExpectAsync(OnHostAsync($"{resource}/{await _cluster.NodeIdAsync(1)}", $"--min-free-{resource}", async () =>
        {
            await File.WriteAllTextAsync(settings, $$"""{"min-free-{{resource}}":"1m","image-gc-free-disk":"2m"}""");
            await _cluster.Manager.TerminateAsync();
            await _cluster.Manager.StartAgainAsync();
        }));
    }

    [TestCase("ports", "SOCK_STREAM", 8080, "stop the program")]
    [TestCase("network", "SOCK_DGRAM", 4789, "fix the reported problem")]
    public async Task A_taken_port_resolves_with_its_fix(string kind, string type, int port, string words)
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        using var program = _cluster.Lab.StartInHost(2, "python3", "-c", $"""
            import signal, socket
            taken = socket.socket(type=socket.{type})
            taken.bind(("", {port}))
            if taken.type == socket.SOCK_STREAM:
                taken.listen()
            signal.pause()
            """);
        await Eventually.Get("a listener", () => _cluster.Lab.RunAsync(2, "ss", "-Hlntup"), seen => seen.Output.Contains($"pid={program.Id},"));
        await CreateAsync("web", "--init", "-p", "8080:80", "--constraint", "node.hostname==host1", Image, "sleep", "9000");
        await ExpectAsync(OnHostAsync($"{kind}/{await _cluster.NodeIdAsync(2)}", words, () => Task.Run(() => program.Kill())));
    }

    [Test]
    public async Task A_proxy_that_cannot_start_resolves_with_its_fix()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        var obstacle = new NodeNetworkSettings(_cluster.Daemon(2).DataDirectory, "", "").ProxyDirectory;
        (await _cluster.Lab.RunAsync(2, "install", "-D", "/dev/null", obstacle)).Succeeded();
        await CreateAsync("site", "--init", "--constraint", "node.hostname==host1", "--domain", "site.test",
            "--domain-tls", "off", "--domain-port", "80", Image, "httpd", "-f", "-p", "80");
        await ExpectAsync(OnHostAsync(
            $"proxy/{await _cluster.NodeIdAsync(2)}", "fix the reported problem", () => _cluster.Lab.RunAsync(2, "rm", obstacle)));
    }

    [Test]
    public async Task A_manager_without_a_vote_resolves_with_its_fix()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, runtime: "process");
        await _cluster.PromoteAllAsync();
        (await _cluster.Lab.RunAsync(3, "nft", "add table inet cut; add chain inet cut in { type filter hook input priority 0; }; "
            + "add rule inet cut in iifname != lo tcp dport 2377 drop")).Succeeded();
        await ExpectAsync(FixAsync($"manager/{await _cluster.NodeIdAsync(3)}", "node demote"));
    }

    [Test]
    public async Task A_clone_resolves_with_its_fix([Values] bool ofManager)
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, runtime: "process");
        (await _cluster.Daemon(3).SwarmnetAsync("leave")).Succeeded();
        await RunAsync("node", "rm", "--force", "host3");
        var (original, clone) = (_cluster.Daemon(ofManager ? 1 : 2), _cluster.Daemon(3));
        await clone.TerminateAsync();
        (await Programs.RunAsync("cp", "-a", $"{original.DataDirectory}/.", clone.DataDirectory)).Succeeded();
        await clone.StartAgainAsync();
        await ExpectAsync(FixAsync($"clone/{await _cluster.NodeIdAsync(ofManager ? 1 : 2)}", "leave", on: clone));
        Assert.That(await RunAsync("node", "ls", "--format", "{{.Hostname}} {{.Status}}"), Is.EqualTo("host1 Ready\nhost2 Ready"));
    }

    [GeneratedRegex(@"swarmnet (.+?)(?:, |; | and | on |$)")]
    private static partial Regex Command();

    private async Task<string> PendingAsync()
    {
        await CreateAsync("pending", "-d", "--init", "--constraint", "node.labels.disk==ssd", Image, "sleep", "9000");
        return await FixAsync("service/pending", "node update");
    }

    private async Task<string> OutOfMemoryAsync()
    {
        await CreateAsync("hungry", "-d", "--init", "--limit-memory", "40m", "--restart-delay", "5m", Image, "awk",
            "BEGIN { for (i = 0; i < 50; i++) rows[i] = sprintf(\"%1000000d\", i); system(\"sleep 9000\") }");
        return await FixAsync("out-of-memory/hungry", "service update");
    }

    private async Task<string> GracePeriodAsync()
    {
        await CreateAsync("deaf", "--stop-grace-period", "1s", "--replicas", "2", Image, "sleep", "9000");
        await RunAsync("service", "update", "--quiet", "--force", "--update-parallelism", "0", "deaf");
        return await FixAsync("grace-period/deaf", "service update");
    }

    private async Task<string> UpdateAsync()
    {
        await CreateAsync("api", "--init", "--update-order", "start-first", "--update-failure-action", "pause",
            "--restart-condition", "none", "--health-cmd", "true", "--health-interval", "1s", Image, "sleep", "9000");
        await RunAsync("service", "update", "-d", "--args", "false", "api");
        return await FixAsync("update/api", "service rollback");
    }

    private async Task<string> DeploymentAsync()
    {
        await DeployAsync("sleep 9000");
        Assert.That((await DeployAsync("\"false\"")).ExitCode, Is.Not.Zero);
        return await FixAsync("deployment/shop", "stack rollback");

        async Task<ProgramResult> DeployAsync(string command)
        {
            await File.WriteAllTextAsync(
                $"{Folder}/shop.yaml", $"services:\n  app: {{image: '{Image}', init: true, command: {command}}}\n");
            return await _cluster.RunAsync("stack", "deploy", "--resolve-image", "never", "-c", $"{Folder}/shop.yaml", "shop");
        }
    }

    private async Task<string> JobAsync()
    {
        await CreateAsync("report", "-d", "--mode", "replicated-job", "--restart-condition", "none", "--mount",
            $"type=bind,src={Folder},dst=/in,ro", Image, "test", "-e", "/in/input");
        return await FixAsync("job/report", "service run", () => File.WriteAllTextAsync($"{Folder}/input", ""));
    }

    private async Task<string> RouteAsync()
    {
        await CreateAsync("site", "--init", "--domain", "site.test", "--domain-tls", "off", "--domain-port", "80", Image,
            "httpd", "-f", "-p", "80");
        await RunAsync("service", "update", "--quiet", "--args", "nc -ll -p 80 -e echo not-http", "site");
        await Eventually.Get("a failing route", async () =>
        {
            await _cluster.Lab.ClientAsync("curl", "-s", "-H", "Host: site.test", _cluster.Lab.Address(1));
            return await RunAsync("route", "ls");
        }, routes => routes.Contains("failing", StringComparison.Ordinal));
        return await FixAsync("route/site", "service rollback");
    }

    private async Task<string> CertificateAsync()
    {
        await RunAsync("secret", "create", "tls", Certificate(daysLeft: 2));
        await CreateAsync("secure", "--init", "--domain", "secure.test", "--domain-port", "80", "--domain-certificate", "tls",
            Image, "httpd", "-f", "-p", "80");
        return await OnHostAsync(
            "certificate/secure.test", "store a valid certificate", () => RunAsync("secret", "update", "tls", Certificate(90)));

        string Certificate(int daysLeft)
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var request = new CertificateRequest("CN=secure.test", key, HashAlgorithmName.SHA256);
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName("secure.test");
            request.CertificateExtensions.Add(names.Build());
            var end = TimeProvider.System.GetUtcNow().AddDays(daysLeft);
            using var certificate = request.CreateSelfSigned(end.AddDays(-91), end);
            File.WriteAllText($"{Folder}/tls.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
            return $"{Folder}/tls.pem";
        }
    }

    private async Task<string> CredentialAsync()
    {
        await RunAsync("user", "create", "pipeline", "--role", "deployer", "--token", "--for", "2m");
        return await FixAsync("credential/pipeline", "user issue");
    }

    private async Task<string> ImageAsync()
    {
        var archive = Legacy("lost:1", Layer("version", "1"));
        // Otherwise the node would save the idle image, and load it again.
        await File.WriteAllTextAsync($"{_cluster.Daemon(2).DataDirectory}/agent/images.json.archives", "in the way");
        var pushed = (await _cluster.PushAsync(archive, "--node", "host2")).Succeeded();
        await CreateAsync("idle", "--replicas", "0", "--constraint", "node.hostname==host2", "lost:1");
        await Eventually.Get("a pin", () => _cluster.Lab.DockerAsync(2, "ps", "-aq", "-f", $"label={LabelNames.Placeholder}"), ids => ids.Length > 0);
        await _cluster.Lab.DockerAsync(2, "rmi", "-f", "lost:1", Core.Images.PushedReference.EngineNameOf(pushed));
        return await OnHostAsync("image/idle", "swarmnet image push lost:1", () => _cluster.PushAsync(archive));
    }

    private async Task<string> BackupAsync()
    {
        await CreateAsync("db", "--init", "--mount", "src=data,dst=/data", Image, "sh", "-c", "date >/data/rows; exec sleep 9000");
        await File.WriteAllTextAsync($"{Folder}/password", "password");
        await RunAsync("secret", "create", "restic", $"{Folder}/password");
        await File.WriteAllTextAsync($"{Folder}/backups", "in the way");
        await RunAsync("volume", "backup", "--repository", $"{Folder}/backups/data", "--password-secret", "restic", "data");
        Assert.That((await _cluster.RunAsync("volume", "backup", "data")).ExitCode, Is.Not.Zero);
        return await FixAsync("backup/data", "volume backup", () => Task.Run(() => File.Delete($"{Folder}/backups")));
    }

    /// <summary>Runs the last printed command that starts with these words.</summary>
    private Task<string> FixAsync(string id, string words, Func<Task>? before = null, DaemonProcess? on = null) =>
        ResolveAsync(id, async fix =>
        {
            await (before?.Invoke() ?? Task.CompletedTask);
            var command = Command().Matches(fix).Select(match => match.Groups[1].Value)
                .LastOrDefault(text => text.StartsWith(words, StringComparison.Ordinal));
            Assert.That(command, Is.Not.Null, fix);
            (await (on ?? _cluster.Manager).SwarmnetAsync(command!.Split(' '))).Succeeded();
        });

    /// <summary>For a fix that needs what the lab lacks, such as systemd.</summary>
    private Task<string> OnHostAsync(string id, string words, Func<Task> equivalent) => ResolveAsync(id, fix =>
    {
        Assert.That(fix, Does.Contain(words));
        return equivalent();
    });

    private async Task<string> ResolveAsync(string id, Func<string, Task> fix)
    {
        var opened = await EventAsync("open", id);
        await fix((string)opened["Actor"]!["Attributes"]!["fix"]!);
        await EventAsync("resolve", id);
        return id;
    }

    private async Task ExpectAsync(params Task<string>[] problems)
    {
        var ids = await Task.WhenAll(problems);
        Assert.That(
            (await EventsAsync()).Select(one => $"{one["Action"]} {one["Actor"]!["ID"]}"),
            Is.EquivalentTo(ids.SelectMany(id => new[] { $"open {id}", $"resolve {id}" })));
    }

    private async Task<JsonNode> EventAsync(string action, string id)
    {
        var events = await Eventually.Get($"problem.{action} of {id}", EventsAsync, all => all.Any(Matches), Patience, pauseMs: 250);
        return events.First(Matches);

        bool Matches(JsonNode one) => (string?)one["Action"] == action && (string?)one["Actor"]!["ID"] == id;
    }

    private async Task<JsonNode[]> EventsAsync()
    {
        var until = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        var response = await _cluster.Api.GetAsync($$"""/events?since=1&until={{until}}&filters={"type":["problem"]}""");
        return [.. response.Body.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)];
    }

    private Task<string> CreateAsync(string name, params string[] arguments) =>
        RunAsync(["service", "create", "--quiet", "--no-resolve-image", "--name", name, .. arguments]);

    private async Task<string> RunAsync(params string[] arguments) => (await _cluster.RunAsync(arguments)).Succeeded();
}
