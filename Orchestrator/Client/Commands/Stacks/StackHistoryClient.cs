using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackHistoryClient
{
    public static Task<IReadOnlyList<StackRevisionDto>> ListStackRevisionsAsync(
        this ApiClient api, string stack, bool showsValues, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(PathOf(stack, "/revisions"), ("showValues", showsValues ? "1" : null)),
            () => StackHistoryJson.Wire.IReadOnlyListStackRevisionDto, ct);

    public static Task<StackSourceDto> GetStackSourceAsync(
        this ApiClient api, string stack, bool showsValues, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(PathOf(stack, "/source"), ("showValues", showsValues ? "1" : null)),
            () => StackHistoryJson.Wire.StackSourceDto, ct);

    public static Task<DeploymentStatusDto> GetDeploymentAsync(
        this ApiClient api, string stack, ulong revision, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(PathOf(stack, "/deployment"), ("revision", Text(revision))),
            () => DeploymentJson.Wire.DeploymentStatusDto, ct);

    public static Task<StackRollbackDto> RollBackStackAsync(
        this ApiClient api, string stack, ulong revision, string? login, string? plan, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(PathOf(stack, "/rollback"), ("to", Text(revision)), ("login", login), ("plan", plan)),
            body: null, StackHistoryJson.Wire.StackRollbackDto, ct);

    public static Task RemoveStackRevisionsAsync(this ApiClient api, string stack, CancellationToken ct) =>
        api.DeleteAsync(PathOf(stack, "/revisions"), ct);

    /// <param name="revision">null: the managers choose it</param>
    public static Task<StackRollbackDto> PlanStackRollbackAsync(
        this ApiClient api, string stack, ulong? revision, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(PathOf(stack, "/plan-rollback"), ("to", Text(revision))), body: null,
            StackHistoryJson.Wire.StackRollbackDto, ct);

    public static JsonNode? ToJson(IReadOnlyList<StackRevisionDto> value) =>
        JsonSerializer.SerializeToNode(value, StackHistoryJson.Wire.IReadOnlyListStackRevisionDto);

    private static string PathOf(string stack, string suffix) => ApiQuery.Path("swarmnet/v1/stacks", stack, suffix);

    private static string? Text(ulong? number) => number is { } value ? Numbers.Text(value) : null;
}
