using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Services;

/// <summary>API calls for services. A write fails if the service has changed since it was read.</summary>
internal static class ServiceClient
{
    private const string Extensions = "swarmnet/v1/services";

    public static ArgumentKind Kind { get; } = new("service", async (api, ct) =>
        (await api.ListServicesAsync(null, withStatus: false, ct)).Select(service => service.Spec.Name ?? service.Id));

    public static Task<IReadOnlyList<ServiceDto>> ListServicesAsync(
        this ApiClient api, string? filters, bool withStatus, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With("/services", ("filters", filters), ("status", withStatus ? "true" : null)),
            () => WireJson.Default.IReadOnlyListServiceDto, ct);

    public static Task<ServiceDto> GetServiceAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(ApiQuery.Path("services", name), ("insertDefaults", "false")),
            () => WireJson.Default.ServiceDto, ct);

    public static Task<IReadOnlyList<ServiceDto>> ListServicesWithRolloutsAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With("/services", ("filters", filters), ("rollout", "true")),
            () => WireJson.Default.IReadOnlyListServiceDto, ct);

    /// <summary>With the task counts and the managers' verdicts.</summary>
    public static Task<IReadOnlyList<ServiceDto>> ListServicesWithHealthAsync(
        this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/services?status=true&rollout=true", () => WireJson.Default.IReadOnlyListServiceDto, ct);

    public static Task<ServiceDto> GetServiceWithRolloutAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With(ApiQuery.Path("services", name), ("insertDefaults", "false"), ("rollout", "true")),
            () => WireJson.Default.ServiceDto, ct);

    public static Task<ApiDocument<ServiceDto>> InspectServiceAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(
            ApiQuery.With(ApiQuery.Path("services", name), ("insertDefaults", "true")),
            () => WireJson.Default.ServiceDto, ct);

    public static Task<ServiceCreateResponseDto> CreateServiceAsync(
        this ApiClient api, ServiceSpecDto spec, string? registryAuth, CancellationToken ct) =>
        api.PostAsync(
            "/services/create", ApiBody.Of(spec, WireJson.Default.ServiceSpecDto) with { RegistryAuth = registryAuth },
            WireJson.Default.ServiceCreateResponseDto, ct);

    /// <param name="registryAuth">null keeps the stored credentials</param>
    public static Task<ServiceUpdateResponseDto> UpdateServiceAsync(
        this ApiClient api, ServiceDto service, bool rollback, string? registryAuth, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(
                ApiQuery.Path("services", service.Id, "/update"), ApiQuery.Version(service.Version.Index),
                ("registryAuthFrom", registryAuth is null ? "spec" : null), ("rollback", rollback ? "previous" : null)),
            ApiBody.Of(service.Spec, WireJson.Default.ServiceSpecDto) with { RegistryAuth = registryAuth },
            WireJson.Default.ServiceUpdateResponseDto, ct);

    /// <summary>Reports what an update to the given spec would change.</summary>
    public static Task<ServiceChangeDto> CompareServiceAsync(
        this ApiClient api, ServiceDto service, bool showsValues, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(ApiQuery.Path(Extensions, service.Id, "/changes"), ("showValues", showsValues ? "1" : null)),
            ApiBody.Of(service.Spec, WireJson.Default.ServiceSpecDto), WireJson.Default.ServiceChangeDto, ct);

    public static Task PromoteUpdateAsync(this ApiClient api, ServiceDto service, CancellationToken ct) =>
        api.PostAsync(ActionPath(service, "/promote"), body: null, ct);

    public static Task<ServiceUpdateResponseDto?> AbortUpdateAsync(
        this ApiClient api, ServiceDto service, CancellationToken ct) =>
        api.PostOptionalAsync(ActionPath(service, "/abort"), body: null, WireJson.Default.ServiceUpdateResponseDto, ct);

    public static Task<ServiceUpdateResponseDto?> RollBackServiceAsync(
        this ApiClient api, ServiceDto service, ulong revision, CancellationToken ct) =>
        api.PostOptionalAsync(
            ApiQuery.With(ActionPath(service, "/rollback"), ("to", Numbers.Text(revision))),
            body: null, WireJson.Default.ServiceUpdateResponseDto, ct);

    public static Task RemoveServiceAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path("services", name), ct);

    /// <summary>Removes one service of a stack. The stack's other services count as its dependents.</summary>
    public static Task RemoveSingleServiceAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.With(ApiQuery.Path("services", name), ("single", "true")), ct);

    public static Task<IReadOnlyList<RevisionDto>> ListRevisionsAsync(
        this ApiClient api, string id, CancellationToken ct, bool showsValues = false) =>
        api.GetAsync(
            ApiQuery.With(ApiQuery.Path(Extensions, id, "/revisions"), ("showValues", showsValues ? "1" : null)),
            () => WireJson.Default.IReadOnlyListRevisionDto, ct);

    /// <returns>null if the revision is not stored</returns>
    public static async Task<ServiceSpecDto?> GetRevisionSpecAsync(
        this ApiClient api, string id, ulong revision, CancellationToken ct) => (await api.GetAsync(
            ApiQuery.With(ApiQuery.Path(Extensions, id, "/revisions"), ("spec", Numbers.Text(revision))),
            () => WireJson.Default.IReadOnlyListRevisionDto, ct)).FirstOrDefault(item => item.Number == revision)?.Spec;

    public static JsonNode? ToJson(ServiceSpecDto spec) =>
        JsonSerializer.SerializeToNode(spec, WireJson.Default.ServiceSpecDto);

    public static ServiceSpecDto SpecFrom(JsonNode json) => json.Deserialize(WireJson.Default.ServiceSpecDto)!;

    private static string ActionPath(ServiceDto service, string action) =>
        ApiQuery.With(ApiQuery.Path(Extensions, service.Id, action), ApiQuery.Version(service.Version.Index));
}
