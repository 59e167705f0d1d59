using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Secrets;

/// <summary>API calls for secrets and configs, which have the same routes.</summary>
internal static class SecretOrConfigClient
{
    public static ArgumentKind Secret { get; } = new("secret", (api, ct) => NamesAsync(api, Secret!, ct));

    public static ArgumentKind Config { get; } = new("config", (api, ct) => NamesAsync(api, Config!, ct));

    public static Task<IReadOnlyList<TaskFileDto>> ListFilesAsync(
        this ApiClient api, ArgumentKind kind, string? filters, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With($"/{kind.Name}s", ("filters", filters)), () => WireJson.Default.IReadOnlyListTaskFileDto, ct);

    public static Task<ApiDocument<TaskFileDto>> InspectFileAsync(
        this ApiClient api, ArgumentKind kind, string name, CancellationToken ct) =>
        api.GetDocumentAsync(PathOf(kind, name), () => WireJson.Default.TaskFileDto, ct);

    public static Task<TaskFileCreateResponseDto> CreateFileAsync(
        this ApiClient api, ArgumentKind kind, TaskFileSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            $"/{kind.Name}s/create", ApiBody.Of(spec, WireJson.Default.TaskFileSpecDto),
            WireJson.Default.TaskFileCreateResponseDto, ct);

    /// <summary>Changes the labels. Any other change fails with <see cref="ErrorCodes.ImmutableField"/>.</summary>
    public static Task UpdateFileAsync(
        this ApiClient api, ArgumentKind kind, TaskFileDto current, TaskFileSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(PathOf(kind, current.Id, "/update"), ApiQuery.Version(current.Version.Index)),
            ApiBody.Of(spec, WireJson.Default.TaskFileSpecDto), ct);

    public static Task RemoveFileAsync(this ApiClient api, ArgumentKind kind, string name, CancellationToken ct) =>
        api.DeleteAsync(PathOf(kind, name), ct);

    public static Task<IReadOnlyList<FileVersionDto>> ListFileVersionsAsync(
        this ApiClient api, ArgumentKind kind, string name, CancellationToken ct) =>
        api.GetAsync(PathOf(kind, name, "/versions"), () => WireJson.Default.IReadOnlyListFileVersionDto, ct);

    public static Task<TaskFileCreateResponseDto> CreateFileVersionAsync(
        this ApiClient api, ArgumentKind kind, string name, TaskFileSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            PathOf(kind, name, "/versions"), ApiBody.Of(spec, WireJson.Default.TaskFileSpecDto),
            WireJson.Default.TaskFileCreateResponseDto, ct);

    /// <param name="version">null: the previous version</param>
    public static Task<TaskFileCreateResponseDto> RollBackFileAsync(
        this ApiClient api, ArgumentKind kind, string name, ulong? version, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(PathOf(kind, name, "/rollback"), ("to", version is { } to ? Numbers.Text(to) : null)),
            body: null, WireJson.Default.TaskFileCreateResponseDto, ct);

    private static string PathOf(ArgumentKind kind, string name, string suffix = "") =>
        ApiQuery.Path($"{kind.Name}s", name, suffix);

    private static async Task<IEnumerable<string>> NamesAsync(ApiClient api, ArgumentKind kind, CancellationToken ct) =>
        (await api.ListFilesAsync(kind, null, ct)).Select(file => file.Spec.Name ?? file.Id);
}
