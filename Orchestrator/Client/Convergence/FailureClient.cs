using Orchestrator.Client.Commands;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Convergence;

/// <summary>Fetches why tasks failed. A permanent API error does not change the outcome of the command.</summary>
internal static class FailureClient
{
    public static async Task<IReadOnlyList<TaskFailureDto>> ListFailuresAsync(
        this ApiClient api, IEnumerable<string> services, CancellationToken ct)
    {
        var path = ApiQuery.With("/swarmnet/v1/failures", ("services", string.Join(',', services)));
        var failures = await OptionalCall.TryAsync(
            () => api.GetAsync(path, () => FailureJson.Wire.FailuresDto, ct), e => !e.IsTransient);
        return failures?.Tasks ?? [];
    }

    public static async Task<LastOutputDto> GetLastOutputAsync(this ApiClient api, string task, CancellationToken ct)
    {
        try
        {
            var path = ApiQuery.Path("swarmnet/v1/tasks", task, "/last-output");
            return await api.GetAsync(path, () => FailureJson.Wire.LastOutputDto, ct);
        }
        catch (CliException e) when (!e.IsTransient)
        {
            return new LastOutputDto { Problem = e.Status == 404 ? null : e.Message };
        }
    }
}
