using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Contexts;

/// <summary>API calls for OpenID Connect. The manager talks to the provider, and keeps the client secret.</summary>
internal sealed class SignInClient : IDisposable
{
    public const string Root = "/swarmnet/v1/sign-in";

    private readonly ApiAddress _address;
    private readonly ApiClient _api;

    public SignInClient(string name, ClusterContext saved, TimeProvider clock)
    {
        _address = AddressSelection.ForSignIn(name, saved, clock);
        _api = new ApiClient(_address, clock);
    }

    public async Task<IReadOnlyList<string>> ListProvidersAsync(CancellationToken ct) =>
        (await _api.GetAsync(Root, () => OidcJson.Wire.SignInProvidersDto, ct)).Providers;

    public Task<SignInStartDto> StartAsync(string provider, string? redirectUri, CancellationToken ct) =>
        _api.PostAsync(
            ApiQuery.Path(Root[1..], provider, "/start"),
            ApiBody.Of(new() { RedirectUri = redirectUri, Offline = true }, OidcJson.Wire.SignInRequestDto),
            OidcJson.Wire.SignInStartDto, ct);

    public Task<SignInResultDto> RedeemAsync(string provider, SignInGrantDto grant, CancellationToken ct) =>
        _api.PostAsync(
            ApiQuery.Path(Root[1..], provider, "/token"), ApiBody.Of(grant, OidcJson.Wire.SignInGrantDto),
            OidcJson.Wire.SignInResultDto, ct);

    public void Dispose()
    {
        _api.Dispose();
        _address.Transport?.Dispose();
    }
}
