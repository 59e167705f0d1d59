using System.Collections.Concurrent;
using Orchestrator.Control.Images;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Looks images up for one request, each only once.</summary>
/// <remarks>Each <c>auth</c> is the value of a <see cref="RegistryHeader"/>; null uses the stored credentials.
/// </remarks>
internal sealed class ImageLookups(ApiContext context)
{
    private const int MaxEngines = 10;
    private const string ConfigType = "application/vnd.oci.image.config.v1+json";

    private readonly ConcurrentDictionary<(string Namespace, string Name, string? Auth), Task<RegistryImage>> _tags =
        [];
    private readonly ConcurrentDictionary<(string Namespace, string Name), Task<IReadOnlyList<string>>> _volumes = [];

    public static bool RunsContainers(StateSnapshot state) =>
        state.Nodes.Values.Any(node => node.Description.RunsContainers);

    /// <summary>A push or a build of the tag takes precedence.</summary>
    public async Task<RegistryImage> ResolveAsync(
        ManagerContext manager, string name, string? auth, CancellationToken ct)
    {
        var image = AllowedImage(manager, name);
        return new ImageTag(manager.State, image).Resolve() is { } copy
            ? new(ConfigType, copy.Name.Digest, copy.Image.Size) { Platforms = [copy.Platform] }
            : await FindAsync(manager, image, auth, ct);
    }

    /// <summary>If the lookup fails, the service keeps its image with this tag, or gets the tag unpinned.</summary>
    /// <param name="stored">null for a new service</param>
    /// <exception cref="ApiException">a node might then run another stack's build</exception>
    public async Task<ResolvedImage> InRegistryAsync(
        ManagerContext manager, TagUse use, string? auth, ServiceSpec? stored, CancellationToken ct)
    {
        try
        {
            var found = await FindAsync(manager, AllowedImage(manager, use.Name.Text), auth, ct);
            return ResolvedImage.Of(use.Name.PinnedTo(found.Digest), found.Platforms);
        }
        catch (Exception e) when (e is RegistryException or ApiException)
        {
            var tag = new ImageTag(manager.State, use.Name, stored);
            if (tag.Current is { } current)
                return new(current, stored!.Template.Placement?.Platforms ?? []) { Error = e };
            return new ImageTag(manager.State, use.Name).Resolve() is null
                ? new(use.Name.Text, []) { Error = e }
                : throw ApiException.Conflict(tag.DescribeRefusedBuild());
        }
    }

    /// <summary>The paths of an image's <c>VOLUME</c> instructions. Nodes come first, as tasks may use their copy.
    /// </summary>
    public Task<IReadOnlyList<string>> VolumesAsync(
        ManagerContext manager, string name, string? auth, CancellationToken ct) =>
        _volumes.GetOrAdd((manager.Namespace, name), _ => FindVolumesAsync(manager, name, auth, ct));

    /// <returns>the paths of the image's <c>VOLUME</c> instructions; null if it cannot be read</returns>
    public async Task<IReadOnlyList<string>?> TryVolumesAsync(
        ManagerContext manager, string name, string? auth, CancellationToken ct)
    {
        try
        {
            return await VolumesAsync(manager, name, auth, ct);
        }
        catch (Exception e) when (
            e is RegistryException or ApiException { Status: not StatusCodes.Status503ServiceUnavailable })
        {
            return null;
        }
    }

    private Task<RegistryImage> FindAsync(
        ManagerContext manager, ImageName image, string? auth, CancellationToken ct) =>
        _tags.GetOrAdd(
            (manager.Namespace, image.Text, auth),
            _ => context.Registries.FindAsync(image, CredentialsFor(manager, image, auth), ct));

    private async Task<IReadOnlyList<string>> FindVolumesAsync(
        ManagerContext manager, string text, string? auth, CancellationToken ct)
    {
        var image = AllowedImage(manager, text);
        var tag = new ImageTag(manager.State, image);
        var name = tag.Resolve() is { } pushed ? tag.NameOf(pushed) : image.Text;
        // A node may not have reported the image yet.
        var engines = DeclaredVolumes.LikelyEngines(context, manager, name).Concat(
            context.Engines.OfCluster(manager).Engines.Where(engine => !engine.IsUnresponsive).Take(MaxEngines));
        if (await DeclaredVolumes.FindAsync(engines, name, ct) is { } declared)
            return declared;
        var credentials = CredentialsFor(manager, image, auth);
        var found = await context.Registries.FindAsync(image, credentials, ct);
        ImmutableArray<string>? paths = ImageName.TryParse(image.PinnedTo(found.Digest), out var pinned)
            ? await context.Registries.FindVolumesAsync(pinned, credentials, ct)
            : null;
        return paths ?? throw ApiException.Missing($"the configuration of image {image.Text} cannot be read");
    }

    private static ImageName AllowedImage(ManagerContext manager, string name)
    {
        manager.Require(new(Verb.Read, "image"), "the request looks an image up");
        if (!RunsContainers(manager.State))
            throw ApiException.NotImplemented("the nodes of this cluster run plain processes, not images");
        if (!ImageName.TryParse(name, out var image))
            throw ApiException.Bad(
                $"invalid reference format: '{name}' is not a valid name for an image in a registry");
        ImagePolicy.Require(manager, manager.State.In(manager.Namespace), image.Text);
        return image;
    }

    private static RegistryCredentials? CredentialsFor(ManagerContext manager, ImageName image, string? auth) =>
        RegistryHeader.Credentials(auth ?? "") ?? PullCredentials.OfRepository(manager.State, image);
}
