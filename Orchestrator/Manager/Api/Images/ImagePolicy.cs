using Orchestrator.Control.Store;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Restricts images to <see cref="AccessSettings.AllowedRegistries"/>, for every caller. Pure.</summary>
internal static class ImagePolicy
{
    /// <summary>Appended to an entry to parse it as an image name.</summary>
    private const string Probe = "/x/x";

    /// <param name="entry">a registry, optionally with a path: <c>ghcr.io/team</c></param>
    /// <returns>the entry as it is stored</returns>
    public static string Normalize(string entry)
    {
        var prefix = entry.TrimEnd('/');
        var host = prefix.Split('/')[0];
        return (host.AsSpan().ContainsAny('.', ':') || host == "localhost") && RepositoryOf(prefix + Probe) is { } name
            && name.EndsWith(Probe, StringComparison.Ordinal)
            ? name[..^Probe.Length]
            : throw ApiException.Bad($"AllowedRegistries: '{entry}' is not a valid registry: expected a host with an "
                + "optional path, such as ghcr.io/team or docker.io/library");
    }

    /// <summary>A service that keeps its image can still be scaled and changed after the list has changed.</summary>
    public static void Admit(StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var change in changes)
            if (change.Value is Service service)
                Admit(state, state.Service(service.Id)?.Spec.Template, service.Spec.Template);
    }

    private static void Admit(StateSnapshot state, TaskTemplate? old, TaskTemplate next)
    {
        if (next.Container.Image != old?.Container.Image)
            Require(state, next.Container.Image);
        foreach (var member in next.PodContainers())
            if (member.Container.Image != old?.PodContainer(member.Name)?.Container.Image)
                Require(state, member.Container.Image);
    }

    /// <exception cref="ApiException">the image comes from another registry</exception>
    public static void Require(StateSnapshot state, string image)
    {
        if (state.Access?.AllowedRegistries is { IsEmpty: false } allowed && !(RepositoryOf(image) is { } name
            && allowed.Any(entry => $"{name}/".StartsWith($"{entry}/", StringComparison.Ordinal))))
            throw ApiException.Forbidden(
                $"image {image} is not from an allowed registry: this cluster allows {string.Join(", ", allowed)}");
    }

    /// <returns><c>docker.io/library/nginx</c>; null for what may be an image id or its prefix</returns>
    private static string? RepositoryOf(string image) =>
        ImageName.TryParse(image, out var name) && name.Name != "sha256" && !image.All(char.IsAsciiHexDigit)
            ? $"{name.Registry.ToLowerInvariant()}/{name.Path}"
            : null;
}
