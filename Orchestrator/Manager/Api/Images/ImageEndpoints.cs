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
    private const int MaxEngines = 10;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/distribution/{**name}", http => MapRegistryErrorsAsync(FindAsync(http)))
            .Requires(Verb.Read, "image");
        routes.MapPost("/auth", http => MapRegistryErrorsAsync(LoginAsync(http)))
            .Requires(Verb.Create, "registry-login");
    }

    /// <summary>These routes need the current state, for the tags that were just pushed.</summary>
    public void MapConsistent(IEndpointRouteBuilder routes) =>
        routes.MapGet("/swarmnet/v1/images/volumes", http => MapRegistryErrorsAsync(ListVolumesAsync(http)))
            .Requires(Verb.Read, "image");

    /// <summary>Resolves a tag to a digest for clients to pin. A tag pushed to the nodes takes precedence.</summary>
    /// <remarks>On an error, clients keep the tag in the service, and each node resolves it.</remarks>
    private async Task FindAsync(HttpContext http)
    {
        var state = RequireContainers(context.RequireManager(http).State);
        var name = http.RouteText("name");
        if (!name.EndsWith(Suffix, StringComparison.Ordinal))
            throw ApiException.Missing("page not found");
        var image = AllowedImage(http, state, name[..^Suffix.Length]);
        var found = GeneratedTags.Find(state, image) ?? await context.Registries.FindAsync(
            image, CredentialsFor(http, state, image), http.RequestAborted);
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

    /// <summary>The paths of an image's <c>VOLUME</c> instructions. Nodes come first, as tasks may use their copy.
    /// </summary>
    private async Task ListVolumesAsync(HttpContext http)
    {
        var (manager, ct) = (context.RequireManager(http), http.RequestAborted);
        var image = AllowedImage(http, RequireContainers(manager.State), http.Argument("name"));
        var name = GeneratedTags.Find(manager.State, image) is { } pushed && image.Digest.Length == 0
            ? (GeneratedTags.PrivateImageFor(manager.State, image) ?? image).PinnedTo(pushed.Digest)
            : image.Text;
        // A node may not have reported the image yet.
        var engines = DeclaredVolumes.LikelyEngines(context, manager, name).Concat(
            context.Engines.OfCluster(manager).Engines.Where(engine => !engine.IsUnresponsive).Take(MaxEngines));
        IReadOnlyList<string>? paths = await DeclaredVolumes.FindAsync(engines, name, ct);
        paths ??= await FindVolumesInRegistryAsync(image, CredentialsFor(http, manager.State, image), ct);
        await Respond.JsonAsync(http, new ImageVolumesDto { Paths = paths }, ClusterImageJson.Wire.ImageVolumesDto);
    }

    private async Task<IReadOnlyList<string>> FindVolumesInRegistryAsync(
        ImageName image, RegistryCredentials? credentials, CancellationToken ct)
    {
        var found = await context.Registries.FindAsync(image, credentials, ct);
        ImmutableArray<string>? paths = ImageName.TryParse(image.PinnedTo(found.Digest), out var pinned)
            ? await context.Registries.FindVolumesAsync(pinned, credentials, ct)
            : null;
        return paths ?? throw ApiException.Missing($"the configuration of image {image.Text} cannot be read");
    }

    private static StateSnapshot RequireContainers(StateSnapshot state) =>
        state.Nodes.Values.Any(node => node.Description.RunsContainers)
            ? state
            : throw ApiException.NotImplemented("the nodes of this cluster run plain processes, not images");

    private static ImageName AllowedImage(HttpContext http, StateSnapshot state, string name)
    {
        if (!ImageName.TryParse(name, out var image))
            throw ApiException.Bad(
                $"invalid reference format: '{name}' is not a valid name for an image in a registry");
        ImagePolicy.Require(state, Caller.Of(http).Namespace, image.Text);
        return image;
    }

    private static RegistryCredentials? CredentialsFor(HttpContext http, StateSnapshot state, ImageName image) =>
        RegistryHeader.Credentials(http) ?? PullCredentials.OfRepository(state, image);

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
