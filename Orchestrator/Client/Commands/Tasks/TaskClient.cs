using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Tasks;

internal static class TaskClient
{
    public static Task<IReadOnlyList<TaskDto>> ListTasksAsync(
        this ApiClient api, IReadOnlyList<KeyValuePair<string, string>> filters, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With("/tasks", ("filters", FilterSyntax.ToJson(filters))),
            () => WireJson.Default.IReadOnlyListTaskDto, ct);

    public static Task<TaskDto> GetTaskAsync(this ApiClient api, string id, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path("tasks", id), () => WireJson.Default.TaskDto, ct);

    public static Task ReplaceTaskAsync(this ApiClient api, string id, CancellationToken ct) =>
        api.PostAsync($"{ApiQuery.Path("swarmnet/v1/tasks", id)}/replace", null, ct);

    public static Task<UsageDto> GetUsageAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/usage", () => WireJson.Default.UsageDto, ct);
}
