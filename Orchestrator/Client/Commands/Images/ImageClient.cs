using Orchestrator.Client.Transport;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Images;

/// <summary>API calls that the daemon forwards to image registries.</summary>
internal static class ImageClient
{
    public static Task<LoginResponseDto> CheckLoginAsync(
        this ApiClient api, RegistryCredentials credentials, CancellationToken ct) =>
        api.PostAsync("/auth", new ApiBody(credentials.ToJson()), WireJson.Default.LoginResponseDto, ct);

    /// <param name="image">a valid image reference; not escaped, because its slashes belong to the route</param>
    public static Task<DistributionDto> ResolveImageAsync(
        this ApiClient api, string image, string? registryAuth, CancellationToken ct) =>
        api.GetAsync($"/distribution/{image}/json", registryAuth, () => WireJson.Default.DistributionDto, ct);
}
