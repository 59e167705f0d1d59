using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class BackupRoutes
{
    private const string Volume = "/swarmnet/v1/volume-backups/{name}";

    public static RouteRow[] Rows { get; } =
    [
        new("GET /swarmnet/v1/volume-backups", "listVolumeBackupPolicies", "List the backup policies of volumes")
        {
            Response = RouteBody.Of(VolumeBackupJson.Wire.IReadOnlyListBackupPolicyDto),
        },
        new($"POST {Volume}/restore", "restoreVolume", "Start the restore of a snapshot")
        {
            Parameters = [new("name", "Name of the volume.")],
            Request = RouteBody.Of(VolumeBackupJson.Wire.VolumeRestoreDto),
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupResponseDto),
            Errors = [400, 404, 409],
        },
        new($"POST {Volume}/accept", "acceptVolumeData", "Start a backup that accepts a replaced volume or a vanished repository")
        {
            Parameters = [new("name", "Name of the volume. It may contain `{{.Task.Slot}}`.")],
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupResponseDto),
            Errors = [400, 404],
        },
        .. Of(Volume, "Volume", "a volume", [new("name", "Name of the volume. Except for snapshots, it may contain `{{.Task.Slot}}`.")]),
        new("POST /swarmnet/v1/cluster-backup/accept", "acceptClusterRepository", "Start a backup that creates a vanished repository again")
        {
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupResponseDto),
            Errors = [400, 404],
        },
        .. Of("/swarmnet/v1/cluster-backup", "Cluster", "the cluster state", []),
    ];

    private static IEnumerable<RouteRow> Of(string path, string noun, string subject, RouteParameter[] parameters) => new RouteRow[]
    {
        new($"GET {path}", $"inspect{noun}BackupPolicy", $"Inspect the backup policy of {subject}")
        {
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupPolicyDto), Errors = [400, 404],
        },
        new($"POST {path}", $"set{noun}BackupPolicy", $"Create or replace the backup policy of {subject}")
        {
            Request = RouteBody.Of(VolumeBackupJson.Wire.BackupPolicyDto),
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupResponseDto), Errors = [400, 409],
        },
        new($"DELETE {path}", $"remove{noun}BackupPolicy", $"Remove the backup policy of {subject}")
        {
            Successes = [204], Errors = [400, 404],
        },
        new($"GET {path}/runs", $"list{noun}BackupRuns", $"List the recent backups and restores of {subject}")
        {
            Response = RouteBody.Of(VolumeBackupJson.Wire.IReadOnlyListBackupRunDto), Errors = [400],
        },
        new($"POST {path}/runs", $"start{noun}Backup", $"Start a backup of {subject}")
        {
            Response = RouteBody.Of(VolumeBackupJson.Wire.BackupResponseDto), Errors = [400, 404],
        },
        new($"POST {path}/cancel", $"cancel{noun}Backup", $"Cancel the unfinished backups and restores of {subject}")
        {
            Successes = [204], Errors = [400, 409],
        },
        new($"POST {path}/snapshots", $"list{noun}Snapshots", $"List the snapshots of {subject}")
        {
            Request = RouteBody.Of(VolumeBackupJson.Wire.SnapshotQueryDto),
            Response = RouteBody.Of(VolumeBackupJson.Wire.IReadOnlyListVolumeSnapshotDto), Errors = [400, 404, 409],
        },
    }.Select(row => row with { Parameters = [.. parameters] });
}
