using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class EventWebhookClient
{
    public static ArgumentKind Kind { get; } = new("webhook", async (api, ct) =>
        (await api.ListEventWebhooksAsync(ct)).Select(webhook => webhook.Spec.Name ?? webhook.Id));

    public static Task<IReadOnlyList<HookDto>> ListEventWebhooksAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/hooks", () => WireJson.Default.IReadOnlyListHookDto, ct);

    public static Task<ApiDocument<HookDto>> InspectEventWebhookAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path("hooks", name), () => WireJson.Default.HookDto, ct);

    public static Task<HookCreateResponseDto> CreateEventWebhookAsync(
        this ApiClient api, HookSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            "/hooks/create", ApiBody.Of(spec, WireJson.Default.HookSpecDto), WireJson.Default.HookCreateResponseDto,
            ct);

    public static Task RemoveEventWebhookAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path("hooks", name), ct);

    public static Task<IReadOnlyList<HookDeliveryDto>> ListDeliveriesAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.Path("hooks", name, "/deliveries"), () => WireJson.Default.IReadOnlyListHookDeliveryDto, ct);

    public static Task<HookTestDto> TestEventWebhookAsync(this ApiClient api, string id, CancellationToken ct) =>
        api.PostAsync(ApiQuery.Path("hooks", id, "/test"), body: null, WireJson.Default.HookTestDto, ct);

    /// <summary>Resends the event at <paramref name="cursor"/>, or all starting at <paramref name="from"/>.</summary>
    public static Task RedeliverEventsAsync(
        this ApiClient api, string name, string? cursor, string? from, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(ApiQuery.Path("hooks", name, "/redeliver"), ("place", cursor), ("from", from)), body: null,
            ct);
}
