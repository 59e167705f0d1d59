using System.Globalization;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Backups;

internal static class SnapshotCommands
{
    public static CliCommand BuildList() => new(
        "volume snapshots", "List the snapshots of a volume in its backup repository, oldest first.", ListAsync)
    {
        Examples =
        [
            "swarmnet volume snapshots shop_data",
            "swarmnet volume snapshots --repository /mnt/backups --password-secret restic shop_data",
        ],
        Usage = ArgumentSyntax.Optional("[VOLUME]"),
        Completes = VolumeClient.Kind,
        Flags =
        [
            .. RepositoryFlags.Create(),
            Flag.Switch("--cluster", "List the snapshots of the cluster's own state"),
            Flag.Text("--node", "Run restic on this node (default: the volume's node, or the manager)", "node"),
            Flag.Format(), Flag.Quiet(),
        ],
    };

    public static CliCommand BuildRestore() => new(
        "volume restore", "Restore a volume, and those saved with it, into new copies. The old copies are kept.",
        RestoreAsync)
    {
        Examples =
        [
            "swarmnet volume restore shop_data",
            "swarmnet volume restore --snapshot 4f2a9c1e --node node3 shop_data",
            "swarmnet volume restore --from shop_data shop_data-check",
            "swarmnet volume restore --namespace staging --from production/shop_data shop_data",
        ],
        NameArgument = VolumeClient.Kind,
        Flags =
        [
            .. RepositoryFlags.Create(),
            Flag.Text("--snapshot", "Snapshot to restore (default: the newest, unless that is in doubt)", "id"),
            Flag.Text("--node", "Node for the restored copy (default: the volume's node, if it is ready)", "node"),
            Flag.Text("--from", "Restore a snapshot of this volume, without the volumes saved with it",
                "[namespace/]volume"),
            Flag.Switch("--force", "Load a dump even if there may be no way back to the present data"),
            Flag.Text("--command", "Command in the volume's task that reads a dump from standard input", "command"),
            Flag.Switch("--detach", "Start the restore without waiting for it", "-d"),
        ],
    };

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var volume = RepositoryFlags.VolumeOrCluster(cli);
        var rows = await SnapshotLists.ReadAsync(cli, volume, ct);
        Column<SnapshotRow>[] columns =
        [
            new("ID", "ID", row => BackupReport.ShortId(row.Snapshot.Id)),
            new("Time", "TIME (UTC)",
                row => row.Snapshot.Time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)),
            new("Age", "AGE", row => Ages.Ago(row.Snapshot.Time, cli.Now)),
            new("Kind", "KIND", row => row.Snapshot.Kind),
            new("Size", "SIZE", row => row.Snapshot.Bytes > 0 ? Amounts.OfBytes(row.Snapshot.Bytes) : ""),
            new("Cluster", "CLUSTER", row => row.Snapshot.OtherCluster ?? "this"),
            new("Volume", "VOLUME", row => row.Volume, IsShown: rows.Exists(row => row.Volume != volume)),
            new("Note", "NOTE", row => NoteOf(row.Snapshot)),
            new("CreatedTime", row => JsonText.Time(row.Snapshot.Time)),
            new("SizeBytes", row => row.Snapshot.Bytes > 0 ? row.Snapshot.Bytes : null),
        ];
        new ListView<SnapshotRow>(columns).Write(cli, rows, row => BackupReport.ShortId(row.Snapshot.Id));
    }

    private static string NoteOf(VolumeSnapshotDto snapshot) => snapshot switch
    {
        { BeforeRestore: true } => "taken before a restore",
        { Replaced: true } => "volume was replaced or emptied",
        { Together: { } others } => $"with {string.Join(", ", others)}",
        _ => "",
    };

    private static async Task<int> RestoreAsync(Invocation cli, CancellationToken ct)
    {
        var volume = cli.Arguments[0] is { Length: > 0 } name
            ? cli.VolumeName(name)
            : throw CliException.Usage("the name is empty");
        var request = new VolumeRestoreDto
        {
            Repository = RepositoryFlags.Read(cli), Node = cli.Text("--node"), Snapshot = cli.Text("--snapshot"),
            From = cli.Text("--from") is { } from ? cli.VolumeName(from) : null,
            Command = RepositoryFlags.Command(cli),
            Force = cli.IsOn("--force") ? true : null,
        };
        var started = await cli.Api.RestoreVolumeAsync(volume, request, ct);
        return await new BackupProgress(cli, volume).FollowAsync(started, ct);
    }
}
