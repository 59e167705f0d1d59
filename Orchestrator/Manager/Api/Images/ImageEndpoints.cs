using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Images;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Image registry requests. The daemon sends them itself, so a manager needs no engine.</summary>
internal sealed class ImageEndpoints(ApiContext context)
{
    private const string Suffix = "/json";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/distribution/{**name}", http => MapRegistryErrorsAsync(FindAsync(http)))
            .Requires(Verb.Read, "image");
        routes.MapPost("/auth", http => MapRegistryErrorsAsync(LoginAsync(http)))
            .Requires(Verb.Create, "registry-login");
    }

    /// <summary>Resolves a tag to a digest for clients to pin. A tag pushed to the nodes takes precedence.</summary>
    /// <remarks>On an error, clients keep the tag in the service, and each node resolves it.</remarks>
    private async Task FindAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        if (!state.Nodes.Values.Any(node => node.Description.RunsContainers))
            throw ApiException.NotImplemented("the nodes of this cluster run plain processes, not images");
        var name = http.RouteText("name");
        if (!name.EndsWith(Suffix, StringComparison.Ordinal))
            throw ApiException.Missing("page not found");
        if (!ImageName.TryParse(name[..^Suffix.Length], out var image))
            throw ApiException.Bad(
                $"invalid reference format: '{name[..^Suffix.Length]}' is not a valid name for an image in a registry");
        ImagePolicy.Require(state, Caller.Of(http).Namespace, image.Text);
        var found = GeneratedTags.Find(state, image) ?? await context.Registries.FindAsync(
            image, RegistryHeader.Credentials(http) ?? PullCredentials.OfRepository(state, image), http.RequestAborted);
        await Respond.JsonAsync(http, new DistributionDto
        {
            Descriptor = new DescriptorDto { MediaType = found.MediaType, Digest = found.Digest, Size = found.Size },
            Platforms =
            [
                .. found.Platforms.Select(platform => new ImagePlatformDto
                {
                    Architecture = platform.Architecture,
                    Os = platform.Os,
                    Variant = Wire.OrNull(platform.Variant),
                }),
            ],
        }, WireJson.Default.DistributionDto);
    }

    private async Task LoginAsync(HttpContext http)
    {
        var credentials = await RequestBody.ReadAsync(http, CredentialsJson.Default.RegistryCredentials);
        var registry = string.IsNullOrEmpty(credentials.Server)
            ? ImageName.DockerHub
            : RegistryCredentials.HostOf(credentials.Server);
        if (!ImageName.IsRegistry(registry))
            throw ApiException.Bad($"serveraddress: '{registry}' is not a valid registry host");
        await context.Registries.LoginAsync(registry, credentials, http.RequestAborted);
        await Respond.JsonAsync(
            http, new LoginResponseDto { Status = "Login Succeeded" }, WireJson.Default.LoginResponseDto);
    }

    /// <summary>Passes on the registry's 4xx status. Any other failure is a 500, as in Docker.</summary>
    private static async Task MapRegistryErrorsAsync(Task handler)
    {
        try
        {
            await handler;
        }
        catch (RegistryException e)
        {
            throw new ApiException(e.Status is >= 400 and < 500 ? e.Status : 500, e.Message);
        }
    }
}
