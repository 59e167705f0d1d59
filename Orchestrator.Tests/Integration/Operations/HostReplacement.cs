namespace Orchestrator.Tests.Integration.Operations;

/// <summary>
/// Replaces the worker while it runs MariaDB, PostgreSQL's primary and an etcd member. The worker is only
/// disconnected, so these still run when it comes back.
/// </summary>
internal sealed class HostReplacement(Site site, Blog blog, Etcd etcd, PostgresHa postgres)
{
    private const int Worker = 4;

    public async Task RunAsync(SiteBackups backups, EngineWatch watch)
    {
        site.Transcript.Add($"--- replacing host{Worker}");
        await GatherAsync(Blog.Volume);
        var member = await GatherAsync(Etcd.Volumes);
        await postgres.MakePrimaryAsync(candidate => candidate.Host == Worker);
        await Site.PollAsync("a backup of MariaDB", () => backups.BackUpDatabaseAsync(Site.ProjectHost), ok => ok);
        await blog.VerifyAsync();

        var (backup, acknowledged) = (backups.OfDatabase[^1], blog.Ledger.Acknowledged);
        blog.Ledger.BeginRestore(backup);
        watch.Record(Worker, Happening.HostLost);
        postgres.Absent = Worker;
        await site.Lab.Cut(Worker);
        var disconnected = TimeProvider.System.GetUtcNow();
        var replacement = await site.ReplaceAsync(Worker);
        blog.Ledger.EndRestore(backup, acknowledged);
        await Task.WhenAll(postgres.ResetMembersAsync(replacement), etcd.ReplaceMemberAsync(member));

        site.Transcript.Add($"--- host{Worker} comes back");
        await site.WaitForContainersAsync(Worker, "blog_db|pg_db", count: 2);
        await site.Lab.Heal(Worker);
        await site.RejoinAsync(Worker);
        postgres.Absent = 0;
        await postgres.WaitUntilReplicatedAsync();
        Assert.That(await site.Lab.DockerAsync(Worker, "ps", "-qf", "name=_db|_etcd"), Is.Empty, "stale databases");
        Assert.That(postgres.Ledger.All.Where(row => row.Sent > disconnected).DistinctBy(row => row.Server),
            Has.One.Items, "PostgreSQL servers that have acknowledged rows since the loss");
    }

    /// <returns>the one of the volumes that is on the worker, if necessary after a move</returns>
    private async Task<string> GatherAsync(params string[] volumes)
    {
        var copies = await site.ReadAsync("swarmnet volume ls --format '{{.Name}} {{.Node}} {{.State}}'");
        if (volumes.FirstOrDefault(volume => copies.Contains($"{volume} host{Worker} in use")) is { } present)
            return present;
        await site.EnsureAsync($"swarmnet volume move {volumes[0]} host{Worker}");
        return volumes[0];
    }
}
