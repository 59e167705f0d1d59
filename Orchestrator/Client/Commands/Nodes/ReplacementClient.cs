using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Nodes;

internal static class ReplacementClient
{
    public static Task<NodeReplacementDto> PlanReplacementAsync(
        this ApiClient api, string node, CancellationToken ct) =>
        api.GetAsync(PathOf(node, ""), () => NodeReplacementJson.Wire.NodeReplacementDto, ct);

    public static Task RemoveDeadNodeAsync(this ApiClient api, string node, CancellationToken ct) =>
        api.PostAsync(PathOf(node, "/remove"), body: null, ct);

    public static Task<BackupResponseDto> RestoreLostVolumeAsync(
        this ApiClient api, string node, LostVolumeDto volume, CancellationToken ct) => api.PostAsync(
        PathOf(node, "/restore"), ApiBody.Of(volume, NodeReplacementJson.Wire.LostVolumeDto),
        VolumeBackupJson.Wire.BackupResponseDto, ct);

    private static string PathOf(string node, string step) =>
        ApiQuery.Path("swarmnet/v1/nodes", node, $"/replacement{step}");
}
