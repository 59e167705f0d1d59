using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>PostgreSQL on lab hosts, with a client on host 1 that records every acknowledged row outside the cluster.</summary>
internal sealed class MovingDatabase(LabCluster cluster)
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private const string Writer = """
        while sleep 0.1; do
          id=$(cat /proc/sys/kernel/random/uuid)
          timeout 5 psql -q -h db -U postgres -c "CREATE TABLE IF NOT EXISTS writes (id uuid PRIMARY KEY); INSERT INTO writes VALUES ('$id')" &&
            echo "$id" >>/ledger/acknowledged
        done
        """;

    /// <summary>The manager that takes the commands.</summary>
    public DaemonProcess Manager { get; set; } = cluster.Manager;

    private IEnumerable<int> Hosts => Enumerable.Range(1, cluster.Hosts);

    private string Ledger => $"{cluster.Lab.Directory}/acknowledged";

    /// <param name="image">the name under which the server's image is used</param>
    public async Task DeployAsync(string image = "postgres:17", params string[] flags)
    {
        var images = (await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(Hosts.Select(host => cluster.Lab.DockerAsync(host, "load", "-qi", images)));
        await Task.WhenAll(Hosts.Select(host => cluster.Lab.DockerAsync(host, "tag", "postgres:17", image)));
        var password = $"{cluster.Lab.Directory}/password";
        await File.WriteAllTextAsync(password, "test");
        await File.WriteAllTextAsync(Ledger, "");
        await RunAsync("network", "create", "-d", "overlay", "back");
        string[] create = ["service", "create", "-d", "--no-resolve-image", "--pull", "never", "--network", "back"];
        await RunAsync(
        [
            .. create, "--name", "db", "-e", "POSTGRES_PASSWORD_FILE=/password", "--stop-grace-period", "1m",
            "--mount", $"type=bind,source={password},target=/password,readonly",
            "--mount", "source=data,target=/var/lib/postgresql/data", .. flags, image,
        ]);
        await RunAsync(
        [
            .. create, "--name", "writer", "-e", "PGPASSWORD=test", "--constraint", "node.hostname==host1", "--init", "--stop-signal",
            "SIGTERM", "--mount", $"type=bind,source={Ledger},target=/ledger/acknowledged", "postgres:17", "sh", "-c", Writer,
        ]);
        await AwaitWritesAsync();
    }

    public async Task<string> RunAsync(params string[] arguments) => (await Manager.SwarmnetAsync(arguments)).Succeeded();

    public async Task<int> HostAsync() => ((string)(await VolumeAsync(_ => true))["Node"]!)[^1] - '0';

    public async Task<JsonNode> VolumeAsync(Func<JsonNode, bool> expected) => (await Eventually.Get(
        "a state of the volume", () => Manager.Api.GetAsync("/swarmnet/v1/volumes/data"),
        response => response.Status == 200 && expected(response.Json), Patience)).Json;

    /// <summary>Asks the engines, not the cluster.</summary>
    public async Task<(int Host, string Container)[]> ServersAsync() =>
    [
        .. (await Task.WhenAll(Hosts.Select(async host =>
            (await cluster.Lab.DockerAsync(host, "ps", "-q", "-f", "name=db.1")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(id => (host, id))))).SelectMany(servers => servers),
    ];

    public async Task AssertNoRowIsLostAsync(int host)
    {
        await AwaitWritesAsync();
        var rows = Acknowledged();
        var server = (await ServersAsync()).Single();
        var table = await cluster.Lab.DockerAsync(server.Host, "exec", server.Container, "psql", "-U", "postgres", "-Atc", "SELECT id FROM writes");
        Assert.That(server.Host, Is.EqualTo(host));
        Assert.That(rows.Except(table.Split('\n')), Is.Empty, "acknowledged rows that PostgreSQL lacks");
        await AssertNoOverlapAsync();
    }

    /// <summary>By the engines' records of all servers that have not been pruned. The lab's hosts share one clock.</summary>
    private async Task AssertNoOverlapAsync()
    {
        var runs = new List<(DateTimeOffset Start, DateTimeOffset End)>();
        foreach (var host in Hosts)
        {
            var listed = await Programs.RunAsync("sh", "-c",
                "docker -H \"$0\" ps -aq -f name=db.1 | xargs -r docker -H \"$0\" inspect -f '{{.State.StartedAt}} {{.State.FinishedAt}}'",
                $"unix://{cluster.Lab.Socket(host)}");
            runs.AddRange(
                from line in listed.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                let times = line.Split(' ').Select(text => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture)).ToArray()
                where times[0].Year > 1
                select (times[0], times[1].Year > 1 ? times[1] : DateTimeOffset.MaxValue));
        }
        runs.Sort();
        Assert.That(runs.Zip(runs.Skip(1)).Where(pair => pair.First.End > pair.Second.Start), Is.Empty, "two servers at once");
    }

    private Task AwaitWritesAsync()
    {
        var wanted = Acknowledged().Length + 2;
        return Eventually.True("new acknowledged rows", () => Acknowledged().Length >= wanted, Patience);
    }

    private string[] Acknowledged() => File.ReadAllText(Ledger).Split('\n')[..^1];
}
