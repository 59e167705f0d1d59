using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Questions to registries of images, which this daemon asks itself: a manager needs no engine.</summary>
internal sealed class ImageEndpoints(ApiContext context)
{
    private const string Suffix = "/json";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/distribution/{**name}", FindAsync).Requires(Verb.Read, "image");
        routes.MapPost("/auth", LoginAsync).Requires(Verb.Create, "registry-login");
    }

    /// <summary>
    /// Clients ask before they create or change a service, and write the digest behind the tag. Whatever is refused
    /// here leaves the tag alone: each node asks for it then. A pushed tag takes precedence over the registry's.
    /// </summary>
    private async Task FindAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        if (!state.Nodes.Values.Any(node => node.Description.RunsImages))
            throw ApiException.NotImplemented("the nodes of this cluster run plain processes, not images");
        var name = http.RouteText("name");
        if (!name.EndsWith(Suffix, StringComparison.Ordinal))
            throw ApiException.Missing("page not found");
        if (!ImageName.TryParse(name[..^Suffix.Length], out var image))
            throw ApiException.Bad(
                $"invalid reference format: '{name[..^Suffix.Length]}' is not a valid name for an image in a registry");
        ImagePolicy.Require(state, Caller.Of(http).Namespace, image.Text);
        var found = GeneratedTags.Find(state, image) ?? await AskAsync(() =>
            context.Registries.FindAsync(image, RegistryHeader.Credentials(http), http.RequestAborted));
        await Respond.JsonAsync(http, new DistributionDto
        {
            Descriptor = new DescriptorDto { MediaType = found.MediaType, Digest = found.Digest, Size = found.Size },
            Platforms =
            [
                .. found.Platforms.Select(platform => new ImagePlatformDto
                {
                    Architecture = platform.Architecture,
                    Os = platform.Os,
                    Variant = platform.Variant.Length == 0 ? null : platform.Variant,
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
        await AskAsync(async () =>
        {
            await context.Registries.LoginAsync(registry, credentials, http.RequestAborted);
            return true;
        });
        await Respond.JsonAsync(
            http, new LoginResponseDto { Status = "Login Succeeded" }, WireJson.Default.LoginResponseDto);
    }

    /// <summary>A refusal keeps the registry's status; a registry that does not answer is docker's 500.</summary>
    private static async Task<T> AskAsync<T>(Func<Task<T>> ask)
    {
        try
        {
            return await ask();
        }
        catch (RegistryException e)
        {
            throw new ApiException(e.Status is >= 400 and < 500 ? e.Status : 500, e.Message);
        }
    }
}
