using System.Net;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Pins an image tag to its digest, so that all tasks run the same image even if the tag moves.</summary>
internal static class ImagePinning
{
    /// <param name="oldImage">the service's current image; null for a new service</param>
    /// <returns>the credentials to store with the service; null keeps the stored ones</returns>
    public static async Task<string?> ResolveAsync(
        Invocation cli, ServiceSpecDto spec, string? oldImage, CancellationToken ct)
    {
        var container = spec.Container();
        var when = ImageFlags.WhenToResolve(cli);
        var isExplicit = oldImage is null || cli.Has("--image");
        var isNewTag = oldImage is null || StripDigest(container.Image) != StripDigest(oldImage);
        if (isNewTag && spec.TaskTemplate?.Placement is { } placement)
            placement.Platforms = null; // they belong to the previous image
        if (when == ImageFlags.Changed && !isNewTag)
            container.Image = oldImage;
        var auth = cli.IsOn(ImageFlags.WithAuth) ? await CredentialsAsync(cli, container.Image, ct) : null;
        if (await ShouldResolveAsync(cli, spec, when, isExplicit, isNewTag, ct))
            await PinAsync(cli, spec, isExplicit, auth, fallback: isNewTag ? null : oldImage, ct);
        return auth;
    }

    /// <param name="when">the value of <see cref="ImageFlags.Resolve"/>; null for the default</param>
    internal static async Task<bool> ShouldResolveAsync(
        Invocation cli, ServiceSpecDto spec, string? when, bool isExplicit, bool isNewTag, CancellationToken ct) =>
        when switch
        {
            null => isExplicit && await CanResolveAsync(cli, spec, ct),
            ImageFlags.Always => true,
            ImageFlags.Changed => isNewTag,
            _ => false,
        };

    /// <summary>If the pull policy avoids registries, only a tag from <c>image push</c> is resolved.</summary>
    internal static async Task<bool> CanResolveAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        if (!ImageFlags.MayBePreloaded(spec))
            return true;
        if (!ImageName.TryParse(spec.Container().Image, out var name) || name.Digest.Length > 0)
            return false;
        var tag = PushedReference.TagOf(name);
        var pushed = await OptionalCall.TryAsync(() => cli.Api.ListPushedImagesAsync(ct), e => e.Status == 501);
        return pushed is not null && pushed.Any(image => image.Name == tag && image.TaggedAt != null);
    }

    /// <param name="isExplicit">whether the user specified the image; false resolves the current tag again</param>
    /// <param name="fallback">the current image, if it has the same tag; kept if the registry lookup fails</param>
    /// <param name="isOptional">otherwise a failed lookup of a tag that came from the registry is an error</param>
    internal static async Task PinAsync(
        Invocation cli, ServiceSpecDto spec, bool isExplicit, string? auth, string? fallback, CancellationToken ct,
        bool isOptional = false)
    {
        var container = spec.Container();
        var reference = isExplicit ? container.Image : StripDigest(container.Image);
        if (!ImageName.TryParse(reference, out var image) || image.Digest.Length > 0)
            return; // the path of a program that runs without a container, or already pinned by the user
        try
        {
            var found = await cli.Api.ResolveImageAsync(reference!, auth, ct);
            container.Image = image.PinnedTo(found.Descriptor.Digest);
            if (found.Platforms is { Count: > 0 } platforms)
                spec.Placement().Platforms = [.. platforms.Select(PlatformOf).Distinct()];
        }
        catch (CliException e) when (e.Status is (int)HttpStatusCode.NotImplemented)
        {
            // No node runs images: there is nothing to pin.
        }
        catch (CliException e) when (e.Status is not (null or (int)HttpStatusCode.ServiceUnavailable))
        {
            var isDenied = e.Status is (int)HttpStatusCode.Unauthorized or (int)HttpStatusCode.Forbidden;
            var hint = isDenied && auth is null
                ? $"The registry may require credentials: run swarmnet login {image.Registry}, "
                    + $"then use {ImageFlags.WithAuth}"
                : null;
            if (IsPinned(fallback) && !PushedReference.IsPushed(fallback!) && !isOptional)
                throw new CliException(
                    ExitCode.Failed, $"{reference} may have a newer image, but cannot be resolved: {e.Message}", hint,
                    $"To keep the deployed image, add {ImageFlags.Resolve} {ImageFlags.Changed}");
            // The nodes may have credentials, stored with the service, to pull the image that the user specified.
            if (IsPinned(fallback) && !(isDenied && isExplicit))
            {
                container.Image = fallback; // otherwise an unreachable registry would cause all tasks to be replaced
                cli.Error.WriteLine($"Warning: {reference} keeps its previous digest: {e.Message}");
            }
            else
                LeaveUnpinned(cli, spec, isExplicit, reference, e);
            if (hint is not null)
                cli.Error.WriteLine($"  {hint}");
        }
    }

    private static bool IsPinned(string? image) => ImageName.TryParse(image, out var name) && name.Digest.Length > 0;

    private static void LeaveUnpinned(
        Invocation cli, ServiceSpecDto spec, bool isExplicit, string? reference, CliException e)
    {
        if (isExplicit && spec.TaskTemplate?.Placement is { } placement)
            placement.Platforms = null; // the tag's current image may support other platforms
        cli.Error.WriteLine($"Warning: {reference} is not pinned to a digest: {e.Message.TrimEnd('.')}. "
            + "Each node resolves the tag itself, so tasks may run different versions of the image."
            + (isExplicit ? "" : " A newer image with this tag replaces no task: use service update --force."));
    }

    internal static string StripDigest(string? image) => TextFormat.Image(image, inFull: false);

    internal static string? RegistryOf(string? image) => ImageName.TryParse(image, out var name) ? name.Registry : null;

    private static PlatformDto PlatformOf(ImagePlatformDto platform) => new()
    {
        Os = platform.Os,
        Architecture = new ImagePlatform(platform.Architecture, platform.Os, platform.Variant ?? "").NodeArchitecture,
    };

    internal static async Task<string> CredentialsAsync(Invocation cli, string? image, CancellationToken ct)
    {
        var registry = RegistryOf(image);
        if (registry is not null && await new CredentialStore(cli.Context).FindAsync(registry, ct) is { } found)
            return found.ToHeader();
        cli.Error.WriteLine($"Warning: no credentials are stored for {registry ?? image}. Run swarmnet login.");
        return RegistryCredentials.None;
    }
}
