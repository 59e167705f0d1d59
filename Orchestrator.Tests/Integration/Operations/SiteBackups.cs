using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Takes and restores backups, and remembers the writes that each must contain.</summary>
internal sealed class SiteBackups(Site site, Blog blog, Etcd etcd)
{
    private readonly HashSet<SavedWrites> _restored = [];
    private ImmutableList<SavedWrites> _ofDatabase = [];
    private ImmutableList<MemberBackup> _ofEtcd = [];

    public SavedWrites[] OfDatabase => [.. _ofDatabase];

    /// <summary>All hosts see the repositories' folders, like a network file system.</summary>
    public async Task SetPoliciesAsync()
    {
        await site.RunAsync("swarmnet secret create restic password");
        var policy = $"swarmnet volume backup --password-secret restic --repository {site.Lab.Directory}/backups";
        await site.EnsureAsync($"{policy}-blog {Blog.Volume}");
        await site.EnsureAsync($"swarmnet volume backup --like {Blog.Volume} blog_redo");
        await site.EnsureAsync($"{policy}-kv {Etcd.VolumeTemplate}");
    }

    /// <summary>A backup or restore continues after its command has failed.</summary>
    public async Task WaitUntilIdleAsync()
    {
        foreach (var volume in new[] { Blog.Volume, Etcd.VolumeTemplate })
            await site.WaitAsync($"swarmnet volume backup --show {volume}", lines => lines
                .SkipWhile(line => !line.StartsWith("VOLUME", StringComparison.Ordinal)).Skip(1)
                .All(run => Regex.IsMatch(run, "ago +(succeeded|failed)")));
    }

    public async Task<bool> BackUpDatabaseAsync(int manager)
    {
        var required = blog.Ledger.Required;
        var result = await site.RunAsync($"swarmnet volume backup {Blog.Volume}", manager);
        if (result.ExitCode != 0)
            return false;
        _ofDatabase = _ofDatabase.Add(blog.Ledger.EndBackup(SnapshotsOf(result)[Blog.Volume], required));
        return true;
    }

    public async Task<bool> BackUpEtcdAsync(int manager)
    {
        var required = etcd.Replicated;
        var result = await site.RunAsync($"swarmnet volume backup {Etcd.VolumeTemplate}", manager);
        var snapshots = SnapshotsOf(result);
        _ofEtcd = _ofEtcd.AddRange(snapshots.Select(saved => new MemberBackup(saved.Key, saved.Value, required)));
        if (result.ExitCode == 0 && !Etcd.Volumes.All(snapshots.ContainsKey))
            throw new AssertionException($"the backup succeeded without a snapshot of every member: {result}");
        return result.ExitCode == 0;
    }

    public async Task<bool> RestoreDatabaseAsync(SavedWrites backup, int manager)
    {
        var acknowledged = blog.Ledger.Acknowledged;
        blog.Ledger.BeginRestore(backup);
        var command = $"swarmnet volume restore --snapshot {backup.Snapshot} {Blog.Volume}";
        if ((await site.RunAsync(command, manager)).ExitCode != 0)
            return false;
        blog.Ledger.EndRestore(backup, acknowledged);
        _restored.Add(backup);
        return true;
    }

    /// <summary>Restores the backups that no operation has restored.</summary>
    public Task VerifyAllAsync() => Task.WhenAll(Etcd.Volumes.Select(VerifyMemberAsync).Append(VerifyDatabaseAsync()));

    private async Task VerifyDatabaseAsync()
    {
        foreach (var backup in _ofDatabase.Except(_restored).ToArray())
        {
            await Site.PollAsync(
                $"the restore of {backup.Snapshot}", () => RestoreDatabaseAsync(backup, Site.ProjectHost), ok => ok);
            await blog.VerifyAsync();
        }
    }

    private async Task VerifyMemberAsync(string volume)
    {
        foreach (var backup in _ofEtcd.Where(backup => backup.Volume == volume))
            await etcd.VerifyBackupAsync(volume, backup.Snapshot, backup.Writes);
    }

    /// <summary>The command reports volumes on standard error, and their snapshots on standard output.</summary>
    private static Dictionary<string, string> SnapshotsOf(ProgramResult backup) =>
        Regex.Matches(backup.Errors, @"^(\S+): saved ", RegexOptions.Multiline)
            .Select(match => match.Groups[1].Value).Zip(Site.Lines(backup.Output)).ToDictionary();

    private sealed record MemberBackup(string Volume, string Snapshot, ImmutableHashSet<int> Writes);
}
