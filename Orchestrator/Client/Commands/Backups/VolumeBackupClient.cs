using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Backups;

/// <summary>API calls for backups through restic. An empty volume name selects the cluster state.</summary>
internal static class VolumeBackupClient
{
    public static Task<IReadOnlyList<BackupPolicyDto>> ListBackupPoliciesAsync(
        this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/volume-backups", () => VolumeBackupJson.Wire.IReadOnlyListBackupPolicyDto, ct);

    /// <returns>null if the caller lacks the permission</returns>
    public static Task<IReadOnlyList<BackupPolicyDto>?> TryListBackupPoliciesAsync(
        this ApiClient api, CancellationToken ct) => OptionalCall.TryAsync(
        () => api.ListBackupPoliciesAsync(ct), e => e.Status is 403 or 404);

    public static Task<BackupPolicyDto> GetBackupPolicyAsync(this ApiClient api, string volume, CancellationToken ct) =>
        api.GetAsync(PathOf(volume), () => VolumeBackupJson.Wire.BackupPolicyDto, ct);

    public static Task<BackupResponseDto> SetBackupPolicyAsync(
        this ApiClient api, string volume, BackupPolicyDto policy, CancellationToken ct) => api.PostAsync(
        PathOf(volume), ApiBody.Of(policy, VolumeBackupJson.Wire.BackupPolicyDto),
        VolumeBackupJson.Wire.BackupResponseDto, ct);

    public static Task RemoveBackupPolicyAsync(this ApiClient api, string volume, CancellationToken ct) =>
        api.DeleteAsync(PathOf(volume), ct);

    public static Task<BackupResponseDto> StartBackupAsync(
        this ApiClient api, string volume, bool acceptsData, CancellationToken ct)
    {
        var path = PathOf(volume, acceptsData ? "/accept" : "/runs");
        return api.PostAsync(path, body: null, VolumeBackupJson.Wire.BackupResponseDto, ct);
    }

    public static Task<IReadOnlyList<BackupRunDto>> ListBackupRunsAsync(
        this ApiClient api, string volume, CancellationToken ct) =>
        api.GetAsync(PathOf(volume, "/runs"), () => VolumeBackupJson.Wire.IReadOnlyListBackupRunDto, ct);

    public static Task CancelBackupRunsAsync(this ApiClient api, string volume, CancellationToken ct) =>
        api.PostAsync(PathOf(volume, "/cancel"), body: null, ct);

    public static Task<IReadOnlyList<VolumeSnapshotDto>> ListSnapshotsAsync(
        this ApiClient api, string volume, SnapshotQueryDto query, CancellationToken ct) => api.PostAsync(
        PathOf(volume, "/snapshots"), ApiBody.Of(query, VolumeBackupJson.Wire.SnapshotQueryDto),
        VolumeBackupJson.Wire.IReadOnlyListVolumeSnapshotDto, ct);

    public static Task<BackupResponseDto> RestoreVolumeAsync(
        this ApiClient api, string volume, VolumeRestoreDto request, CancellationToken ct) => api.PostAsync(
        PathOf(volume, "/restore"), ApiBody.Of(request, VolumeBackupJson.Wire.VolumeRestoreDto),
        VolumeBackupJson.Wire.BackupResponseDto, ct);

    private static string PathOf(string volume, string suffix = "") => volume.Length == 0
        ? $"/swarmnet/v1/cluster-backup{suffix}"
        : ApiQuery.Path("swarmnet/v1/volume-backups", volume, suffix);
}
