using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.ServiceAccounts;

internal static class ServiceAccountClient
{
    private const string Collection = "swarmnet/v1/service-accounts";

    public static ArgumentKind Kind { get; } = new("service account", async (api, ct) =>
        (await api.ListServiceAccountsAsync(ct)).Select(account => account.Name));

    public static Task<IReadOnlyList<ServiceAccountDto>> ListServiceAccountsAsync(
        this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Collection}", () => ServiceAccountJson.Wire.IReadOnlyListServiceAccountDto, ct);

    public static Task CreateServiceAccountAsync(
        this ApiClient api, ServiceAccountRequestDto request, CancellationToken ct) =>
        api.PostAsync($"/{Collection}", ApiBody.Of(request, ServiceAccountJson.Wire.ServiceAccountRequestDto), ct);

    public static Task RemoveServiceAccountAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Collection, name), ct);
}
