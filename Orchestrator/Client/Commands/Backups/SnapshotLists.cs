using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Backups;

/// <param name="Volume">the volume name or slot template under which the snapshot is stored</param>
internal sealed record SnapshotRow(string Volume, VolumeSnapshotDto Snapshot);

/// <summary>Lists a volume's snapshots. For a slot template such as <c>db-{{.Task.Slot}}</c>, it combines the snapshots
/// of every replica's volume with the database dumps that are stored under the template's own name.</summary>
internal static class SnapshotLists
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public static async Task<List<SnapshotRow>> ReadAsync(Invocation cli, string volume, CancellationToken ct)
    {
        var query = new SnapshotQueryDto { Repository = RepositoryFlags.Read(cli), Node = cli.Text("--node") };
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = Timeout };
        var (current, former) = await NamesAsync(cli, volume, ct);
        List<SnapshotRow> rows = [];
        List<(string Name, CliException Error)> failures = [];
        foreach (var name in current.Concat(former))
        {
            try
            {
                rows.AddRange((await api.ListSnapshotsAsync(name, query, ct)).Select(
                    snapshot => new SnapshotRow(name, snapshot)));
            }
            catch (CliException e) when (e.Status is not null)
            {
                // A former name may never have been used, so its error is ignored. That of a current name is a
                // warning, unless all current names fail.
                if (current.Contains(name))
                    failures.Add((name, e));
                if (failures.Count == current.Length)
                    throw;
            }
        }
        foreach (var (name, error) in failures)
            cli.Error.WriteLine($"Warning: the snapshots of {name} are not listed: {error.Message}");
        return [.. rows.OrderBy(row => row.Snapshot.Time)];
    }

    /// <returns>the names under which backups are stored now, and those that an earlier policy may have used</returns>
    private static async Task<(string[] Current, string[] Former)> NamesAsync(
        Invocation cli, string volume, CancellationToken ct)
    {
        var policy = volume.Length > 0 ? await VolumeBackupCommand.FindAsync(cli, volume, ct) : null;
        // With --members one, a single replica is dumped, and the dump is stored under the policy's slot template.
        if (policy is { Members: "one" })
            return ([policy.Volume], policy.Volume == volume ? [] : [volume]);
        if (!volume.Contains(SlotTemplates.Slot, StringComparison.Ordinal))
            return ([volume], []);
        var slotVolumes = (await cli.Api.ListVolumesAsync(null, ct)).Select(candidate => candidate.Name)
            .Where(name => SlotTemplates.Matches(volume, name)).ToArray();
        if (slotVolumes.Length > 0)
            return (slotVolumes, [volume]);
        cli.Error.WriteLine($"Warning: no volume matches {volume}, so only dumps of one member are listed. For other "
            + "snapshots, give the name of their volume.");
        return ([volume], []);
    }
}
