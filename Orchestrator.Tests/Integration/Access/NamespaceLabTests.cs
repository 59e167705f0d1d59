using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Access;

/// <summary>Two namespaces deploy the PostgreSQL sample under one name, on one host, where all names could collide.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class NamespaceLabTests
{
    private static readonly string[] Teams = ["blue", "red"];

    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task DeployAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1);
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await _cluster.Lab.DockerAsync(1, "load", "-qi", images);
        await Task.WhenAll(Teams.Select(async team =>
        {
            await RunAsync("default", "namespace", "create", team);
            await RunAsync(team, "stack", "deploy", "--resolve-image", "never", "--timeout", "110s",
                "-c", $"{Programs.RepositoryRoot}/samples/postgres/compose.yaml", "shop");
            await ShellAsync(team, "shop_db",
                $"psql -U postgres -c 'CREATE TABLE team AS SELECT $${team}$$ AS name' && echo {team} >$PGDATA/team");
        }));
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [TestCase("blue", "red")]
    [TestCase("red", "blue")]
    public async Task A_team_sees_and_reaches_only_its_own_database(string team, string other)
    {
        Assert.That(await ShellAsync(team, "shop_writer",
            "PGPASSWORD=$(cat /run/secrets/password) psql -h db -U postgres -Atc 'SELECT name FROM team'"), Is.EqualTo(team));
        var (own, foreign) = (await AddressesAsync(team, "shop_db"), await AddressesAsync(other, "shop_db"));
        Assert.That(await ReachedAsync(team, "shop_writer", [.. own, .. foreign]), Is.EquivalentTo(own));
        Assert.That(await ShellAsync(team, "shop_writer", $"timeout 2 getent hosts {foreign[1]}; true"), Does.Not.Contain("shop"));

        var id = (string)(await InspectAsync(other, "shop_db"))["ID"]!;
        Assert.That((await _cluster.RunAsync("--namespace", team, "service", "logs", id)).All, Does.Contain("there is no service"));
        Assert.That(await RunAsync(team, "volume", "ls"), Does.Contain("\nshop_data ").And.Not.Contain(other));
        Assert.That(await RunAsync("default", "node", "ps"), Does.Contain($"{team}/shop_db.1"));
    }

    [Test]
    public async Task A_volume_name_leads_only_to_the_data_of_its_own_namespace()
    {
        await Task.WhenAll(Teams.Append("default").Select(async team =>
        {
            await CreateAsync(team, "reader", ["--mount", "source=shop_data,target=/data,readonly"], "sleep", "1000");
            Assert.That(await ShellAsync(team, "reader", "cat /data/team 2>/dev/null || echo default"), Is.EqualTo(team));
        }));
        await RunAsync("default", "service", "create", "-d", "--name", "templated", "--no-resolve-image", "--label", "v=ns_red",
            "--mount", "source=swarmnet-{{.Service.Labels.v}}_shop_data,target=/data", "busybox:local", "sleep", "1000");
        await Eventually.Get("a rejected task", () => _cluster.Api.TasksAsync("templated"),
            tasks => tasks.Any(task => task.Error.Contains("reserved for namespaces")));
    }

    [Test]
    [Category("Long")]
    public async Task Services_without_a_network_are_reachable_only_through_published_ports()
    {
        string[] server = ["httpd", "-f", "-p", "5432", "-h", "/etc"];
        await Task.WhenAll(
            CreateAsync("red", "public", ["-p", "8080:5432"], server), CreateAsync("red", "plain", [], server),
            CreateAsync("blue", "plain", [], server), CreateAsync("default", "plain", [], server));
        var bridge = await ShellAsync("default", "plain", "hostname -i");
        string[] red = [.. await AddressesAsync("red", "public"), .. await AddressesAsync("red", "plain")];
        Assert.That(await ReachedAsync("blue", "plain", [.. red, bridge]), Is.Empty);
        Assert.That(await ReachedAsync("default", "plain", [.. red, bridge]), Is.EqualTo(new[] { bridge }));
        Assert.That(await ShellAsync("blue", "plain", $"wget -qO- http://{_cluster.Lab.Address(1)}:8080/hostname"),
            Is.EqualTo(await ShellAsync("red", "public", "hostname")));
    }

    [Test]
    [Category("Long")]
    public async Task A_shared_network_connects_namespaces_by_qualified_names()
    {
        await RunAsync("default", "network", "create", "--driver", "overlay", "common");
        await RunAsync("default", ["network", "share", "common", .. Teams]);
        await Task.WhenAll(Teams.Select(team => CreateAsync(
            team, "api", ["--network", "common", "--hostname", team], "httpd", "-f", "-h", "/etc")));
        Assert.That(
            await ShellAsync("blue", "api", "wget -qO- http://api/hostname http://api.red.swarmnet.internal/hostname"),
            Is.EqualTo("blue\nred"));
    }

    /// <summary>The addresses that accept a connection to PostgreSQL's port.</summary>
    private async Task<string[]> ReachedAsync(string team, string service, string[] addresses) =>
        (await ShellAsync(team, service, $"for a in {string.Join(' ', addresses)}; do "
            + "(pg_isready -qt2 -h $a || timeout 2 wget -qO /dev/null http://$a:5432/hostname) 2>/dev/null && echo $a & done; wait"))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The virtual IP, and the address of the task.</summary>
    private async Task<string[]> AddressesAsync(string team, string service)
    {
        var found = await InspectAsync(team, service);
        var task = (await _cluster.Api.ReadAsync($"/ns/{team}/tasks/{service}.1"))["NetworksAttachments"]![0]!;
        return [((string)found["Endpoint"]!["VirtualIPs"]![0]!["Addr"]!).Split('/')[0], ((string)task["Addresses"]![0]!).Split('/')[0]];
    }

    private Task<JsonNode> InspectAsync(string team, string service) => _cluster.Api.ReadAsync($"/ns/{team}/services/{service}");

    private Task<string> CreateAsync(string team, string name, string[] flags, params string[] command) =>
        RunAsync(team, ["service", "create", "--name", name, "--no-resolve-image", "--update-monitor", "1s", .. flags, "busybox:local", .. command]);

    private Task<string> ShellAsync(string team, string service, string script) => RunAsync(team, "exec", service, "sh", "-c", script);

    private async Task<string> RunAsync(string team, params string[] arguments) =>
        (await _cluster.Manager.SwarmnetAsync(team == "default" ? arguments : ["--namespace", team, .. arguments])).Succeeded().Trim();
}
