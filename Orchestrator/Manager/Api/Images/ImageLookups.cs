using System.Collections.Concurrent;
using Orchestrator.Control.Images;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Looks images up for one request, each only once. Registry errors become <see cref="ApiException"/>.
/// </summary>
/// <remarks>Each <c>auth</c> is the value of a <see cref="RegistryHeader"/>; null uses the stored credentials.
/// </remarks>
internal sealed class ImageLookups(ApiContext context)
{
    private const int MaxEngines = 10;

    private readonly ConcurrentDictionary<(string Namespace, string Name, string? Auth), Task<RegistryImage>> _tags =
        [];
    private readonly ConcurrentDictionary<(string Namespace, string Name), Task<IReadOnlyList<string>>> _volumes = [];

    public static bool RunsContainers(StateSnapshot state) =>
        state.Nodes.Values.Any(node => node.Description.RunsContainers);

    /// <summary>A tag that was pushed to the nodes takes precedence.</summary>
    public async Task<RegistryImage> ResolveAsync(
        ManagerContext manager, string name, string? auth, CancellationToken ct)
    {
        var image = AllowedImage(manager, name);
        return GeneratedTags.Find(manager.State, image) ?? await _tags.GetOrAdd(
            (manager.Namespace, name, auth),
            _ => MapErrorsAsync(context.Registries.FindAsync(image, CredentialsFor(manager, image, auth), ct)));
    }

    /// <summary>The paths of an image's <c>VOLUME</c> instructions. Nodes come first, as tasks may use their copy.
    /// </summary>
    public Task<IReadOnlyList<string>> VolumesAsync(
        ManagerContext manager, string name, string? auth, CancellationToken ct) =>
        _volumes.GetOrAdd((manager.Namespace, name), _ => MapErrorsAsync(FindVolumesAsync(manager, name, auth, ct)));

    /// <summary>Passes on the registry's 4xx status. Any other failure is a 500, as in Docker.</summary>
    public static ApiException ToApiError(RegistryException error) =>
        new(error.Status is >= 400 and < 500 ? error.Status : 500, error.Message);

    private static async Task<T> MapErrorsAsync<T>(Task<T> lookup)
    {
        try
        {
            return await lookup;
        }
        catch (RegistryException e)
        {
            throw ToApiError(e);
        }
    }

    private async Task<IReadOnlyList<string>> FindVolumesAsync(
        ManagerContext manager, string text, string? auth, CancellationToken ct)
    {
        var image = AllowedImage(manager, text);
        var name = GeneratedTags.Find(manager.State, image) is { } pushed && image.Digest.Length == 0
            ? (GeneratedTags.PrivateImageFor(manager.State, image) ?? image).PinnedTo(pushed.Digest)
            : image.Text;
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
        ImagePolicy.Require(manager.State, manager.Caller.Namespace, image.Text);
        return image;
    }

    private static RegistryCredentials? CredentialsFor(ManagerContext manager, ImageName image, string? auth) =>
        RegistryHeader.Credentials(auth ?? "") ?? PullCredentials.OfRepository(manager.State, image);
}
