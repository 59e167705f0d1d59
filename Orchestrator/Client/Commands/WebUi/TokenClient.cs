using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.WebUi;

internal static class TokenClient
{
    private const string Collection = "swarmnet/v1/page/tokens";

    public static Task<IReadOnlyList<PageTokenDto>> ListTokensAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Collection}", () => WireJson.Default.IReadOnlyListPageTokenDto, ct);

    public static Task<PageTokenDto> CreateTokenAsync(
        this ApiClient api, PageTokenRequestDto request, CancellationToken ct) =>
        api.PostAsync(
            $"/{Collection}", ApiBody.Of(request, WireJson.Default.PageTokenRequestDto), WireJson.Default.PageTokenDto,
            ct);

    public static Task RevokeTokenAsync(this ApiClient api, string id, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Collection, id), ct);
}
