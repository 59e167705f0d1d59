using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations;

internal sealed record DatabaseMember(int Slot, int Host, string TaskId, bool IsPrimary);

/// <summary>The postgres-ha sample as the stack <c>pg</c>, with a client on every host.</summary>
internal sealed class PostgresHa(Site site)
{
    public const string VolumeTemplate = "'pg_data-{{.Task.Slot}}'";

    private static readonly string Sample = $"{Programs.RepositoryRoot}/samples/postgres-ha";

    public RowLedger Ledger { get; } = new($"{site.Lab.Directory}/ledgers");

    /// <summary>The host that is disconnected or drained, or 0.</summary>
    public int Absent { get; set; }

    public int Manager => Site.ManagerOtherThan(Absent);

    public int[] PresentHosts => [.. Site.Hosts.Where(host => host != Absent)];

    /// <param name="spare">the host that gets no member</param>
    public async Task InstallAsync(int spare)
    {
        var root = Programs.RepositoryRoot;
        var image = (await Programs.RunAsync($"{root}/scripts/lab-cache", "patroni")).Succeeded();
        await site.Lab.DockerAsync(Site.ProjectHost, "load", "-qi", image);
        await site.EnsureAsync($"mkdir -p pg {Ledger.Folder} && cd pg && cp -r '{Sample}'/. "
            + $"'{root}'/Orchestrator.Tests/Testdata/operations/pg.* . && {FromReadme("for name .*done")}");
        await File.WriteAllTextAsync($"{site.Lab.ProjectOf(Site.ProjectHost)}/pg/.env", $"""
            BACKUP_REPOSITORY={site.Lab.Directory}/backups-pg
            LEDGERS={Ledger.Folder}
            CONNECTION="{FromReadme(@"host=primary.*\n.*").Replace('\n', ' ')}"
            """);
        await site.EnsureAsync($"swarmnet node update --availability pause host{spare}");
        await DeployAsync("-c compose.yaml -c pg.override.yaml pg");
        await site.EnsureAsync($"swarmnet node update --availability active host{spare}");
        await WaitUntilReplicatedAsync();
    }

    public Task<DatabaseMember[]> MembersAsync(string service = "pg_db") => ReadMembersAsync(service, _ => true);

    public async Task<DatabaseMember> PrimaryAsync(string stack = "pg")
    {
        var members = await ReadMembersAsync($"{stack}_db", all => all.Count(member => member.IsPrimary) == 1);
        return members.Single(member => member.IsPrimary);
    }

    public async Task<DatabaseMember> SynchronousStandbyAsync()
    {
        var names = await QueryAsync(
            "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'", rows => rows.Length == 1);
        return (await MembersAsync()).Single(member => names[0] == $"db-{member.Slot}");
    }

    /// <summary>Afterwards, any one host may fail.</summary>
    public async Task WaitUntilReplicatedAsync()
    {
        await site.ReadAsync("swarmnet exec pg_etcd etcdctl endpoint health "
            + "--endpoints etcd-1:2379,etcd-2:2379,etcd-3:2379", Manager);
        await site.WaitAsync("swarmnet exec pg_db curl -s 127.0.0.1:8008/cluster",
            json => json is [var cluster] && cluster.Contains("sync_standby") && Regex.Count(cluster, "streaming") == 2,
            Manager);
        await site.WaitAsync(
            "swarmnet service ps pg_db pg_etcd --filter desired-state=running --format '{{.CurrentState}} {{.Error}}'",
            tasks => tasks.Count(task => Regex.IsMatch(task, "^Running(?!.*not ready)")) == 6, Manager);
        await VerifyAsync();
    }

    public async Task MakePrimaryAsync(Func<DatabaseMember, bool> wanted)
    {
        var slot = (await MembersAsync()).Single(wanted).Slot;
        if ((await PrimaryAsync()).Slot == slot)
            return;
        // Patroni switches over only to a synchronous standby.
        const string patronictl = "swarmnet exec pg_db with-passwords patronictl";
        await site.EnsureAsync($"{patronictl} edit-config --force -q -s synchronous_node_count=2", Manager);
        await Site.PollAsync($"the switchover to db-{slot}", async () =>
        {
            await site.RunAsync($"{patronictl} switchover --force --candidate db-{slot}", Manager);
            return await PrimaryAsync();
        }, primary => primary.Slot == slot);
        await site.EnsureAsync($"{patronictl} edit-config --force -q -s synchronous_node_count=1", Manager);
        await SynchronousStandbyAsync();
        await WaitUntilReplicatedAsync();
    }

    /// <summary>Runs the resets that <c>node replace</c> has printed for this stack.</summary>
    public async Task ResetMembersAsync(ProgramResult replacement)
    {
        var resets = Regex.Matches(replacement.All, @"swarmnet [\w -]*volume reset [\w -]*pg_\w+-\d")
            .Select(match => match.Value).Distinct().ToList();
        Assert.That(resets, Has.Count.EqualTo(2), replacement.All);
        foreach (var reset in resets)
            await site.EnsureAsync(reset, Manager);
        await WaitUntilReplicatedAsync();
    }

    public async Task VerifyAsync()
    {
        await Ledger.WaitForWritesAsync(PresentHosts);
        await RequireRowsAsync(Ledger.All, "pg");
    }

    public async Task VerifyDumpAsync()
    {
        var required = Ledger.All;
        await site.EnsureAsync(FromReadme("swarmnet volume backup .*"), Manager);
        await DeployAsync("copy");
        await site.EnsureAsync(FromReadme("swarmnet volume restore .*"), Manager);
        await RequireRowsAsync(required, "copy");
        await site.EnsureAsync("swarmnet stack rm copy", Manager);
    }

    public Task DeleteAsync(string id) => QueryAsync($"DELETE FROM writes WHERE id = '{id}'", _ => true);

    private static string FromReadme(string pattern) =>
        Regex.Matches(File.ReadAllText($"{Sample}/README.md"), pattern).Single().Value;

    private async Task DeployAsync(string arguments)
    {
        await site.EnsureAsync($"cd pg && DOCKER_HOST=unix://{site.Lab.Socket(Site.ProjectHost)} "
            + $"swarmnet stack deploy -q --build --detach {arguments}");
        await site.EnsureAsync($"cd pg && swarmnet stack deploy -q {arguments}");
    }

    private async Task RequireRowsAsync(AcknowledgedRow[] required, string stack)
    {
        var stored = await QueryAsync("SELECT id FROM writes", _ => true, stack);
        var missing = string.Join(' ', required.Select(row => row.Id).Except(stored));
        if (missing.Length > 0)
            throw new AssertionException($"acknowledged rows that PostgreSQL lacks: {missing}");
        site.Transcript.Add($"found all {required.Length} rows in {stack}_db");
    }

    /// <summary>Queries the primary through its host's engine, until the rows are as expected.</summary>
    private async Task<string[]> QueryAsync(string sql, Func<string[], bool> expected, string stack = "pg")
    {
        var result = await Site.PollAsync(sql, async () =>
        {
            var primary = await PrimaryAsync(stack);
            return await site.Lab.RunAsync(primary.Host, "env", $"DOCKER_HOST=unix://{site.Lab.Socket(primary.Host)}",
                "sh", "-c", """docker exec $(docker ps -qf name=$0) psql -Atc "$1" "$2" """, primary.TaskId, sql,
                "dbname=app target_session_attrs=primary");
        }, seen => seen.ExitCode == 0 && expected(Site.Lines(seen.Output)));
        return Site.Lines(result.Output);
    }

    /// <summary>Leaves out the absent host, and tasks without a node.</summary>
    private Task<DatabaseMember[]> ReadMembersAsync(string service, Func<DatabaseMember[], bool> expected) =>
        Site.PollAsync($"the members of {service}", async () =>
        {
            var tasks = await site.ReadAsync($"swarmnet service ps {service} --filter desired-state=running"
                + " --format '{{.Name}},{{.Node}},{{.ID}},{{.Role}}'", Manager);
            return tasks.Select(task => task.Split(','))
                .Where(task => PresentHosts.Any(host => task[1] == $"host{host}"))
                .Select(task => new DatabaseMember(
                    int.Parse(task[0].Split('.')[^1], null), Site.HostOf(task[1]), task[2], task[3] == "primary"))
                .ToArray();
        }, expected);
}
