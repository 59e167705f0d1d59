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

    public static Task<DeploymentStatusDto> GetDeploymentAsync(
        this ApiClient api, string stack, ulong revision, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(PathOf(stack, "/deployment"), ("revision", Text(revision))),
            () => DeploymentJson.Wire.DeploymentStatusDto, ct);

    public static Task<IReadOnlyList<DeployedImageDto>> ListDeployedImagesAsync(
        this ApiClient api, string stack, CancellationToken ct) =>
        api.GetAsync(PathOf(stack, "/images"), () => DeploymentJson.Wire.IReadOnlyListDeployedImageDto, ct);

    /// <summary>Lists the deployed images, with a new image for this tag if the tag has changed.</summary>
    public static Task<IReadOnlyList<DeployedImageDto>> ResolveBuiltTagAsync(
        this ApiClient api, string stack, string tag, bool always, string? registryAuth, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(PathOf(stack, "/images"), ("resolve", tag), ("always", always ? "1" : null)), registryAuth,
            () => DeploymentJson.Wire.IReadOnlyListDeployedImageDto, ct);

    public static Task<StackRollbackDto> RollBackStackAsync(
        this ApiClient api, string stack, ulong revision, string? login, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(PathOf(stack, "/rollback"), ("to", Text(revision)), ("login", login)), body: null,
            StackHistoryJson.Wire.StackRollbackDto, ct);

    public static Task RemoveStackRevisionsAsync(this ApiClient api, string stack, CancellationToken ct) =>
        api.DeleteAsync(PathOf(stack, "/revisions"), ct);

    /// <param name="rollbackTo">0 for a deployment</param>
    /// <param name="others">the other namespaces of the deployment</param>
    public static Task BeginStackRevisionAsync(
        this ApiClient api, string stack, ulong rollbackTo, IEnumerable<string> others,
        (string? Login, GitCommitDto? Commit) origin, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(
                PathOf(stack, "/begin"), ("rollback", Text(rollbackTo)), ("others", string.Join(',', others)),
                ("login", origin.Login), ("commit", origin.Commit?.Id), ("subject", origin.Commit?.Subject),
                ("dirty", origin.Commit?.Dirty == true ? "1" : null)),
            body: null, ct);

    public static Task FinishStackRevisionAsync(
        this ApiClient api, string stack, ulong rollbackTo, CancellationToken ct) =>
        api.PostAsync(ApiQuery.With(PathOf(stack, "/finish"), ("rollback", Text(rollbackTo))), body: null, ct);

    /// <param name="revision">null: the managers choose it</param>
    public static Task<StackRollbackDto> PlanStackRollbackAsync(
        this ApiClient api, string stack, ulong? revision, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(PathOf(stack, "/plan-rollback"), ("to", Text(revision))), body: null,
            StackHistoryJson.Wire.StackRollbackDto, ct);

    public static Task<ServiceUpdateResponseDto> RestoreStackObjectAsync(
        this ApiClient api, string stack, ulong revision, StackChangeDto change, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(
                PathOf(stack, "/restore"), ("to", Text(revision)), ("kind", change.Kind), ("name", change.Name)),
            body: null, WireJson.Default.ServiceUpdateResponseDto, ct);

    /// <summary>Removes a secret or config, but keeps the versions that its stack's history needs.</summary>
    public static Task PruneFileAsync(this ApiClient api, ArgumentKind kind, string id, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.With(ApiQuery.Path($"{kind.Name}s", id), ("retain", "1")), ct);

    public static Task<IgnoredHostAccessDto> GetIgnoredHostAccessAsync(
        this ApiClient api, string service, string requested, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(
                ApiQuery.Path("swarmnet/v1/services", service, "/ignored-host-access"), ("requested", requested)),
            () => StackHistoryJson.Wire.IgnoredHostAccessDto, ct);

    public static JsonNode? ToJson(IReadOnlyList<StackRevisionDto> value) =>
        JsonSerializer.SerializeToNode(value, StackHistoryJson.Wire.IReadOnlyListStackRevisionDto);

    private static string PathOf(string stack, string suffix) => ApiQuery.Path("swarmnet/v1/stacks", stack, suffix);

    private static string? Text(ulong? number) => number is { } value ? Numbers.Text(value) : null;
}
