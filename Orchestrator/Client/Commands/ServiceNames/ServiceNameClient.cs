using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.ServiceNames;

/// <summary>API calls for service names: DNS names with port maps, similar to Kubernetes Services.</summary>
internal static class ServiceNameClient
{
    private const string Collection = "swarmnet/v1/service-names";

    public static ArgumentKind Kind { get; } = new("service-name", async (api, ct) =>
        (await api.ListServiceNamesAsync(null, ct)).Select(name => name.Spec.Name!));

    /// <param name="filters">JSON with the keys <c>label</c>, <c>name</c> and <c>service</c></param>
    public static Task<IReadOnlyList<ServiceNameDto>> ListServiceNamesAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        api.GetAsync(
            ApiQuery.With($"/{Collection}", ("filters", filters)),
            () => ServiceNameJson.Wire.IReadOnlyListServiceNameDto, ct);

    /// <summary>Lists none if the caller's role does not include service names.</summary>
    public static async Task<IReadOnlyList<ServiceNameDto>> ListVisibleServiceNamesAsync(
        this ApiClient api, string? filters, CancellationToken ct) =>
        await OptionalCall.TryAsync(() => api.ListServiceNamesAsync(filters, ct), e => e.Status is 403 or 404) ?? [];

    public static Task<ServiceNameDto> GetServiceNameAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path(Collection, name), () => ServiceNameJson.Wire.ServiceNameDto, ct);

    public static Task<ApiDocument<ServiceNameDto>> InspectServiceNameAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, name), () => ServiceNameJson.Wire.ServiceNameDto, ct);

    public static Task<ServiceNameDto> CreateServiceNameAsync(
        this ApiClient api, ServiceNameSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            $"/{Collection}", ApiBody.Of(spec, ServiceNameJson.Wire.ServiceNameSpecDto),
            ServiceNameJson.Wire.ServiceNameDto, ct);

    public static Task<ServiceNameDto> UpdateServiceNameAsync(
        this ApiClient api, ServiceNameDto stored, ServiceNameSpecDto spec, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.With(ApiQuery.Path(Collection, stored.Id, "/update"), ApiQuery.Version(stored.Version.Index)),
            ApiBody.Of(spec, ServiceNameJson.Wire.ServiceNameSpecDto), ServiceNameJson.Wire.ServiceNameDto, ct);

    public static Task RemoveServiceNameAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Collection, name), ct);
}
