using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Queues;

internal static class QueueClient
{
    private const string Collection = "swarmnet/v1/queues";

    /// <exception cref="CliException">the daemon is older than version 0.3</exception>
    public static async Task<IReadOnlyList<QueueDto>> ListQueuesAsync(this ApiClient api, CancellationToken ct) =>
        await OptionalCall.TryAsync(
            () => api.GetAsync($"/{Collection}", () => QueueJson.Wire.IReadOnlyListQueueDto, ct),
            e => e.Status is 404 or 501)
        ?? throw new CliException(
            ExitCode.Failed, "the daemon does not support queues", null, "Upgrade swarmnet on all managers.");

    public static Task<ApiDocument<QueueDto>> InspectQueueAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, name), () => QueueJson.Wire.QueueDto, ct);
}
