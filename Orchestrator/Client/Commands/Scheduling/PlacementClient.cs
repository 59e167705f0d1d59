using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Scheduling;

internal static class PlacementClient
{
    private const string Explain = "/swarmnet/v1/explain";

    public static Task<ServiceExplanationDto> ExplainServiceAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(Explain + ApiQuery.Path("services", name), () => WireJson.Default.ServiceExplanationDto, ct);

    public static Task<TaskExplanationDto> ExplainTaskAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(Explain + ApiQuery.Path("tasks", name), () => WireJson.Default.TaskExplanationDto, ct);

    public static Task<NodeExplanationDto> ExplainNodeAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(Explain + ApiQuery.Path("nodes", name), () => WireJson.Default.NodeExplanationDto, ct);

    public static Task<PlacementPlanDto> PlanPlacementAsync(
        this ApiClient api, ServiceSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            $"{Explain}/services", ApiBody.Of(spec, WireJson.Default.ServiceSpecDto),
            WireJson.Default.PlacementPlanDto, ct);

    public static Task<RebalanceDto> RebalanceAsync(
        this ApiClient api, RebalanceRequestDto request, CancellationToken ct) =>
        api.PostAsync(
            "/swarmnet/v1/rebalance", ApiBody.Of(request, WireJson.Default.RebalanceRequestDto),
            WireJson.Default.RebalanceDto, ct);
}
