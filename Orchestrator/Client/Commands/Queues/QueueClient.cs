using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Queues;

internal static class QueueClient
{
    private const string Collection = "swarmnet/v1/queues";

    public static Task<IReadOnlyList<QueueDto>> ListQueuesAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Collection}", () => QueueJson.Wire.IReadOnlyListQueueDto, ct);

    public static Task<ApiDocument<QueueDto>> InspectQueueAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, name), () => QueueJson.Wire.QueueDto, ct);
}
