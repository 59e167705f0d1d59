using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Services;

/// <summary>
/// The image that a service gets: what its tag means at this moment, so that all tasks run the same one, also those
/// that start when the tag means another.
/// </summary>
internal static class ImageChoice
{
    /// <param name="before">image of the service as it is; null for a new one</param>
    /// <returns>the credentials to store with the service; null: those that are stored stay</returns>
    public static async Task<string?> MakeAsync(
        Invocation run, ServiceSpecDto spec, string? before, CancellationToken ct)
    {
        var container = spec.Container();
        var when = ImageFlags.WhenToResolve(run);
        var isNamed = before is null || run.Has("--image");
        var isOther = before is null || Tagged(container.Image) != Tagged(before);
        if (isOther && spec.TaskTemplate?.Placement is { } placement)
            placement.Platforms = null; // of the image before
        if (when == ImageFlags.Changed && !isOther)
            container.Image = before;
        var auth = run.IsOn(ImageFlags.WithAuth) ? await CredentialsAsync(run, container.Image, ct) : null;
        var asks = when switch
        {
            null => isNamed && await CanResolveAsync(run, spec, ct),
            ImageFlags.Always => true,
            ImageFlags.Changed => isOther,
            _ => false,
        };
        if (asks)
            await PinAsync(run, spec, isNamed, auth, isOther ? null : before, ct);
        return auth;
    }

    /// <summary>A pull policy that avoids registries leaves a tag unresolved, unless the tag was pushed.</summary>
    internal static async Task<bool> CanResolveAsync(Invocation run, ServiceSpecDto spec, CancellationToken ct)
    {
        if (!ImageFlags.NodesHaveIt(spec))
            return true;
        if (!ImageName.TryParse(spec.Container().Image, out var name) || name.Digest.Length > 0)
            return false;
        try
        {
            var tag = PushedReference.TagOf(name);
            return (await run.Api.ListPushedImagesAsync(ct)).Any(image => image.Name == tag && image.TaggedAt != null);
        }
        catch (CliException e) when (e.Status is 404 or 501)
        {
            return false; // an older daemon
        }
    }

    /// <param name="isNamed">false: the tag of the image that it has is asked for anew</param>
    /// <param name="before">the image that it has, if of the same tag: stays when the registry does not answer</param>
    internal static async Task PinAsync(
        Invocation run, ServiceSpecDto spec, bool isNamed, string? auth, string? before, CancellationToken ct)
    {
        var container = spec.Container();
        var asked = isNamed ? container.Image : Tagged(container.Image);
        if (!ImageName.TryParse(asked, out var image) || image.Digest.Length > 0)
            return; // a program of the host, or pinned by who named it
        try
        {
            var found = await run.Api.ResolveImageAsync(asked!, auth, ct);
            container.Image = image.PinnedTo(found.Descriptor.Digest);
            if (found.Platforms is { Count: > 0 } platforms)
                spec.Placement().Platforms = [.. platforms.Select(PlatformOf).Distinct()];
        }
        catch (CliException e) when (e.Status is not (null or 501 or 503))
        {
            var isDenied = e.Status is 401 or 403; // us: the nodes may have credentials, stored with the service
            if ((!isDenied || !isNamed) && ImageName.TryParse(before, out var pinned) && pinned.Digest.Length > 0)
            {
                container.Image = before; // else all tasks would be replaced because a registry is away
                run.Error.WriteLine($"Warning: {asked} keeps its previous digest: {e.Message}");
            }
            else
            {
                if (isNamed && spec.TaskTemplate?.Placement is { } placement)
                    placement.Platforms = null; // what the tag means now may have others
                run.Error.WriteLine($"Warning: {asked} is not pinned to a digest: {e.Message.TrimEnd('.')}. "
                    + "Each node resolves the tag itself, so tasks may run different versions of the image.");
            }
            if (isDenied && auth is null)
                run.Error.WriteLine(
                    $"  The registry may require credentials: run swarmnet login {image.Registry}, "
                    + $"then use {ImageFlags.WithAuth}");
        }
        catch (CliException e) when (e.Status == 501)
        {
            // No node runs images: there is nothing to pin.
        }
    }

    /// <summary>Without the digest that it was pinned to.</summary>
    internal static string Tagged(string? image) => ShownWords.Image(image, inFull: false);

    private static PlatformDto PlatformOf(ImagePlatformDto platform) => new()
    {
        Os = platform.Os,
        Architecture = new ImagePlatform(platform.Architecture, platform.Os, platform.Variant ?? "").Condition,
    };

    internal static async Task<string> CredentialsAsync(Invocation run, string? image, CancellationToken ct)
    {
        var registry = ImageName.TryParse(image, out var name) ? name.Registry : null;
        if (registry is not null && await new CredentialStore(run.Context).FindAsync(registry, ct) is { } found)
            return found.ToHeader();
        run.Error.WriteLine($"Warning: no credentials are stored for {registry ?? image}. Run swarmnet login.");
        return RegistryCredentials.None;
    }
}
