using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Oidc;

internal static class IdentityProviderClient
{
    private const string Collection = "swarmnet/v1/identity-providers";

    public static ArgumentKind Kind { get; } = new("provider", async (api, ct) =>
        (await api.ListIdentityProvidersAsync(ct)).Select(provider => provider.Name ?? ""));

    public static Task<IReadOnlyList<IdentityProviderDto>> ListIdentityProvidersAsync(
        this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Collection}", () => OidcJson.Wire.IReadOnlyListIdentityProviderDto, ct);

    public static Task<ApiDocument<IdentityProviderDto>> InspectIdentityProviderAsync(
        this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, name), () => OidcJson.Wire.IdentityProviderDto, ct);

    public static Task CreateIdentityProviderAsync(
        this ApiClient api, IdentityProviderDto provider, CancellationToken ct) =>
        api.PostAsync($"/{Collection}", ApiBody.Of(provider, OidcJson.Wire.IdentityProviderDto), ct);

    public static Task UpdateIdentityProviderAsync(
        this ApiClient api, IdentityProviderDto changes, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.Path(Collection, changes.Name!, "/update"), ApiBody.Of(changes, OidcJson.Wire.IdentityProviderDto),
            ct);

    public static Task RemoveIdentityProviderAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Collection, name), ct);
}
