using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Recovery;

internal static class BackupClient
{
    public static Task DownloadBackupAsync(
        this ApiClient api, BackupRequestDto request, bool allowStale, Stream target, CancellationToken ct) =>
        api.DownloadAsync(
            ApiQuery.With("/swarmnet/v1/backup", ("consistency", allowStale ? "stale" : null)),
            ApiBody.Of(request, WireJson.Default.BackupRequestDto), target, ct);

    public static Task<RestoreResponseDto> RestoreBackupAsync(
        this ApiClient api, RestoreRequestDto request, Stream backup, CancellationToken ct) =>
        api.UploadAsync(
            "/swarmnet/v1/restore", new RestoreContent(backup, request), WireJson.Default.RestoreResponseDto, ct);

    public static Task RotateLogKeyAsync(this ApiClient api, CancellationToken ct) =>
        api.PostAsync("/swarmnet/v1/rotate-key", body: null, ct);
}
