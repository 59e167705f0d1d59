using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class DeployWebhookClient
{
    /// <param name="serviceId">null: all services</param>
    public static Task<IReadOnlyList<ServiceHookDto>> ListDeployWebhooksAsync(
        this ApiClient api, string? serviceId, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With("/service-hooks", ("service", serviceId)), () => WireJson.Default.IReadOnlyListServiceHookDto,
            ct);

    public static Task<ServiceHookDto> CreateDeployWebhookAsync(
        this ApiClient api, string serviceId, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With("/service-hooks/create", ("service", serviceId)), body: null, WireJson.Default.ServiceHookDto,
            ct);

    public static Task RemoveDeployWebhookAsync(this ApiClient api, string id, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path("service-hooks", id), ct);
}
