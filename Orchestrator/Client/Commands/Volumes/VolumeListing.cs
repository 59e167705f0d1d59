using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Volumes;

internal static class VolumeListing
{
    public static CliCommand BuildList() => new("volume ls", "List the volumes and paths of services.", ListAsync)
    {
        Examples = ["swarmnet volume ls", "swarmnet volume ls --node node2"],
        Flags =
        [
            Flag.Text("--node", "List only the volumes on this node", "node"), Flag.Format(),
            Flag.Quiet("Only print names"),
        ],
    };

    public static CliCommand BuildInspect() => new(
        "volume inspect", "Show the details of volumes.", (cli, ct) => InspectRun.ShowAsync(
            cli,
            name => NameSearch.WithHintAsync(
                cli, VolumeClient.Kind, cli.VolumeName(name), cli.Api.InspectVolumeAsync, ct),
            volume => Write(cli, volume)))
    {
        Examples = ["swarmnet volume inspect --pretty shop_data"],
        Names = VolumeClient.Kind,
        Flags = InspectRun.Flags("{{.Node}}"),
    };

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var volumes = (await cli.Api.ListVolumesAsync(cli.Text("--node"), ct))
            .OrderBy(volume => volume.Name, NaturalOrder.Instance).ToList();
        var hasBackups = volumes.Exists(volume => volume.Backup is not null);
        var hasRestores = volumes.Exists(volume => BackupReport.RestoreSummary(volume.Backup, cli.Now).Length > 0);
        var hasPaths = volumes.Exists(volume => volume.Path is not null);
        if (cli.IsOn("--quiet"))
            volumes.ForEach(volume => cli.Out.WriteLine(volume.Name));
        else
            new ListView<Row>(Columns(cli.Now, hasBackups, hasRestores, hasPaths)).Write(
                cli.Out, [.. volumes.SelectMany(volume => volume.Copies, (volume, copy) => new Row(volume, copy))],
                cli.Text("--format"));
    }

    private static Column<Row>[] Columns(DateTimeOffset now, bool hasBackups, bool hasRestores, bool hasPaths) =>
    [
        new("Name", "NAME", row => row.Volume.Name),
        new("Node", "NODE", row => row.Copy.Node),
        new("NodeState", "NODE STATE", row => row.Copy.NodeState),
        new("State", "STATE", row => row.Copy.State + (row.Copy.Operation is { } text ? $" ({text})" : "")),
        new("UsedBy", "USED BY", row => string.Join(", ", row.Copy.UsedBy)),
        new("EngineName", "DOCKER VOLUME", row => row.Copy.EngineName),
        new("Path", "PATH", row => row.Volume.Path ?? "", IsShown: hasPaths),
        new("LastBackup", "LAST BACKUP",
            row => row.Copy == row.Volume.Copies[0] ? BackupReport.Summary(row.Volume.Backup, now) : "",
            IsShown: hasBackups),
        new("LastRestore", "LAST RESTORE",
            row => row.Copy == row.Volume.Copies[0]
                ? TextFormat.Truncate(BackupReport.RestoreSummary(row.Volume.Backup, now), length: 100)
                : "",
            IsShown: hasRestores),
        new("CreatedAt", "CREATED", row => Ages.Ago(row.Copy.CreatedAt, now), IsShown: false),
        new("CreatedTime", row => JsonText.Time(row.Copy.CreatedAt)),
        new("LastBackupTime", row => JsonText.Time(row.Volume.Backup?.LastBackup)),
        new("LastRestoreTime", row => JsonText.Time(row.Volume.Backup?.LastRestore)),
    ];

    private static void Write(Invocation cli, ClusterVolumeDto volume)
    {
        var text = new PrettyText(cli.Out);
        text.Line("Name", volume.Name);
        text.Line("Path", volume.Path);
        text.Line("Move", volume.Move is { } move ? MoveWatcher.StateOf(move) : null);
        text.Line("Last backup", BackupReport.Summary(volume.Backup, cli.Now));
        text.Line("Last restore", BackupReport.RestoreSummary(volume.Backup, cli.Now));
        foreach (var copy in volume.Copies)
        {
            text.Line("Node", $"{copy.Node} ({copy.NodeState})");
            text.Line("State", copy.State, depth: 1);
            text.Line("Operation", copy.Operation, depth: 1);
            text.Line("Docker volume", copy.EngineName, depth: 1);
            text.List("Data of", copy.Slots, depth: 1);
            text.List("Used by", copy.UsedBy, depth: 1);
            text.Line("Created", Ages.Ago(copy.CreatedAt, cli.Now), depth: 1);
            text.Line("Warning", copy.Warning, depth: 1);
        }
    }

    private sealed record Row(ClusterVolumeDto Volume, VolumeCopyDto Copy);
}
