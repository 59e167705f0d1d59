using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Clustering;

internal static class SwarmClient
{
    public static Task<SwarmDto> GetSwarmAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarm", () => WireJson.Default.SwarmDto, ct);

    /// <returns>the id of this node</returns>
    public static Task<string> InitSwarmAsync(this ApiClient api, SwarmInitDto request, CancellationToken ct) =>
        api.PostAsync("/swarm/init", ApiBody.Of(request, WireJson.Default.SwarmInitDto), WireJson.Default.String, ct);

    public static Task JoinSwarmAsync(this ApiClient api, SwarmJoinDto request, CancellationToken ct) =>
        api.PostAsync("/swarm/join", ApiBody.Of(request, WireJson.Default.SwarmJoinDto), ct);

    public static Task LeaveSwarmAsync(this ApiClient api, bool force, CancellationToken ct) =>
        api.PostAsync(ApiQuery.With("/swarm/leave", ("force", force ? "1" : null)), body: null, ct);

    public static Task UpdateSwarmAsync(
        this ApiClient api, SwarmDto swarm, CancellationToken ct, params (string Name, string? Value)[] query) =>
        api.PostAsync(
            ApiQuery.With("/swarm/update", [ApiQuery.Version(swarm.Version.Index), .. query]),
            ApiBody.Of(swarm.Spec, WireJson.Default.SwarmSpecDto), ct);

    /// <returns>empty while autolock is off</returns>
    public static async Task<string> GetUnlockKeyAsync(this ApiClient api, CancellationToken ct) =>
        (await api.GetAsync("/swarm/unlockkey", () => WireJson.Default.UnlockKeyDto, ct)).UnlockKey ?? "";

    public static Task UnlockSwarmAsync(this ApiClient api, string key, CancellationToken ct) => api.PostAsync(
        "/swarm/unlock", ApiBody.Of(new UnlockKeyDto { UnlockKey = key }, WireJson.Default.UnlockKeyDto), ct);

    /// <summary>Also stores the spec.</summary>
    public static Task ResumeSchedulesAsync(this ApiClient api, SwarmDto swarm, CancellationToken ct) =>
        api.UpdateSwarmAsync(swarm, ct, ("resumeSchedules", "true"));

    public static Task RotateUnlockKeyAsync(this ApiClient api, SwarmDto swarm, CancellationToken ct) =>
        api.UpdateSwarmAsync(swarm, ct, ("rotateManagerUnlockKey", "true"));

    public static Task RotateJoinTokensAsync(
        this ApiClient api, SwarmDto swarm, bool worker, bool manager, CancellationToken ct) =>
        api.UpdateSwarmAsync(
            swarm, ct, ("rotateWorkerToken", TextFormat.Bool(worker)), ("rotateManagerToken", TextFormat.Bool(manager)),
            ("rotateManagerUnlockKey", "false"));
}
