using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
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
        routes.MapGet("/distribution/{**name}", FindAsync)
            .Requires(Verb.Read, "image");
        routes.MapPost("/auth", LoginAsync)
            .Requires(Verb.Create, "registry-login");
    }

    /// <summary>These routes need the current state, for the tags that were just pushed.</summary>
    public void MapConsistent(IEndpointRouteBuilder routes) =>
        routes.MapGet("/swarmnet/v1/images/volumes", ListVolumesAsync)
            .Requires(Verb.Read, "image");

    /// <summary>Resolves a tag to a digest for clients to pin. A tag pushed to the nodes takes precedence.</summary>
    /// <remarks>On an error, clients keep the tag in the service, and each node resolves it.</remarks>
    private async Task FindAsync(HttpContext http)
    {
        var name = http.RouteText("name");
        if (!name.EndsWith(Suffix, StringComparison.Ordinal))
            throw ApiException.Missing("page not found");
        var found = await new ImageLookups(context).ResolveAsync(
            context.RequireManager(http), name[..^Suffix.Length], RegistryHeader.Text(http), http.RequestAborted);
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

    private async Task ListVolumesAsync(HttpContext http)
    {
        var paths = await new ImageLookups(context).VolumesAsync(
            context.RequireManager(http), http.Argument("name"), RegistryHeader.Text(http), http.RequestAborted);
        await Respond.JsonAsync(http, new ImageVolumesDto { Paths = paths }, ClusterImageJson.Wire.ImageVolumesDto);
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
}
