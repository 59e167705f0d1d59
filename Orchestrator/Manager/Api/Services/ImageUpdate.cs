using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Runs a deploy webhook: a normal service update that only pins the image to its tag's digest.</summary>
internal sealed class ImageUpdate(ManagerContext manager, RegistryClient registries)
{
    /// <param name="tag">if empty, the service's current tag is resolved again</param>
    /// <param name="image">instead of a tag, an image of the same repository</param>
    /// <exception cref="ApiException">the update failed; the service is unchanged</exception>
    public async Task<ServiceHookAnswerDto> RunAsync(
        DeployWebhook webhook, string tag, string image, CancellationToken ct)
    {
        while (true)
            if (await TryAsync(webhook, tag, image, ct) is { } response)
                return response;
    }

    /// <returns>null if the image has changed concurrently: the resolved digest may then be the older one</returns>
    private async Task<ServiceHookAnswerDto?> TryAsync(
        DeployWebhook webhook, string tag, string image, CancellationToken ct)
    {
        var service = manager.State.Service(webhook.ServiceId)
            ?? throw ApiException.Missing($"the service of deploy webhook {webhook.Id} no longer exists");
        var before = service.Spec.Template.Container.Image;
        var desired = RequestedImage(service.Spec, tag, image);
        var found = await ResolveAsync(service, desired, isExplicit: tag.Length + image.Length > 0, ct);
        var changed = found.Image != before;
        string[] migrationWarnings = [.. MigrationWarnings.Of(WithImage(service.Spec, found), manager.State)];
        var warnings = !changed ? [] : await ServiceWrites.ChangeAsync(
            manager, webhook.ServiceId,
            spec => spec.Template.Container.Image == before ? WithImage(spec, found) : null,
            author: $"hook {webhook.Id}", ct);
        return warnings is null ? null : new ServiceHookAnswerDto
        {
            Service = service.Spec.Name, Image = found.Image, Changed = changed,
            Warning = Wire.OrNull(
                string.Join("; ", warnings.Concat(migrationWarnings).Prepend(found.Warning).OfType<string>())),
        };
    }

    private ImageName RequestedImage(ServiceSpec spec, string tag, string image)
    {
        var text = spec.Template.Container.Image;
        if (!manager.State.Nodes.Values.Any(node => node.Description.RunsContainers)
            || !ImageName.TryParse(text, out var current))
            throw ApiException.Conflict($"service {spec.Name} runs '{text}', which is not a registry image");
        if (image.Length > 0)
            return InSameRepository(spec.Namespace, current, tag, image);
        if (tag.Length > 0)
            return ImageName.TryParse($"{current.Name}:{tag}", out var tagged) && tagged.Digest.Length == 0
                ? tagged
                : throw ApiException.Bad($"tag: '{tag}' is not a valid image tag");
        return current.Tag.Length == 0 && current.Digest.Length > 0
            ? throw ApiException.Conflict($"service {spec.Name} is pinned to {text}: specify a tag with ?tag=…")
            : current.WithoutDigest;
    }

    private static ImageName InSameRepository(string ns, ImageName current, string tag, string image)
    {
        if (tag.Length > 0)
            throw ApiException.Bad("tag and image are mutually exclusive");
        if (!ImageName.TryParse(image, out var other))
            throw ApiException.Bad($"image: '{image}' is not a valid image name");
        // A stack's built image, such as shop_web, is stored under a name that is private to the namespace.
        if (GeneratedTags.PrivateNameOf(ns, other) is { } privateName && privateName.Path == current.Path)
            other = privateName;
        return other.Registry == current.Registry && other.Path == current.Path ? other : throw ApiException.Bad(
            $"image: '{image}' is not in {current.Name}, the only repository that this webhook accepts");
    }

    /// <param name="isExplicit">a tag was given, so it may stay unpinned for each node to resolve</param>
    private async Task<Resolved> ResolveAsync(
        Service service, ImageName desired, bool isExplicit, CancellationToken ct)
    {
        var pushed = GeneratedTags.Find(manager.State, desired); // a stack's build, pushed directly to the nodes
        // Images preloaded on the nodes cannot be found by a registry digest.
        var isPreloaded = pushed is null && ServiceOptions.Pull.Of(service.Spec) != PullPolicy.Always;
        if (isPreloaded && !isExplicit)
            throw ApiException.Conflict($"the nodes do not query a registry for service {service.Spec.Name} (label "
                + $"{ServiceOptions.Pull.Label}): specify a tag with ?tag=…");
        if (isPreloaded || desired.Digest.Length > 0)
            return new Resolved(desired.Text);
        var header = PullCredentials.For(manager.State, service, desired.Text);
        try
        {
            var image = pushed ?? await registries.FindAsync(desired, RegistryCredentials.Read(header), ct);
            return new Resolved(desired.PinnedTo(image.Digest))
            {
                Platforms =
                [
                    .. image.Platforms.Select(platform => new Platform
                    {
                        Os = platform.Os, Architecture = platform.NodeArchitecture ?? "",
                    }).Distinct(),
                ],
            };
        }
        catch (RegistryException e) when (isExplicit && e.Status is 401 or 403)
        {
            return new Resolved(desired.Text)
            {
                Warning = $"{desired.Text} is not pinned: {e.Message}. Each node resolves the tag itself",
            };
        }
        catch (RegistryException e)
        {
            throw new ApiException(502, $"service {service.Spec.Name} was not updated: {e.Message}");
        }
    }

    /// <summary>Also updates other containers that use the main container's image, such as a migration.</summary>
    private static ServiceSpec WithImage(ServiceSpec spec, Resolved found)
    {
        var before = spec.Template.Container.Image;
        var template = spec.Template.MapContainers(container =>
            container.Image == before || container.Image == before.Split('@')[0]
                ? container with { Image = found.Image }
                : container);
        var platforms = template.AllImages().All(image => image == found.Image)
            ? found.Platforms
            : CommonPlatforms(template.Placement?.Platforms ?? [], found.Platforms);
        var placement = platforms.IsEmpty && template.Placement is null
            ? null
            : (template.Placement ?? new Placement()) with { Platforms = platforms };
        return spec with { Template = template with { Placement = placement } };
    }

    /// <summary>Intersects with the stored platforms, which also cover the other containers' images.</summary>
    private static ImmutableArray<Platform> CommonPlatforms(
        ImmutableArray<Platform> stored, ImmutableArray<Platform> found)
    {
        if (found.IsEmpty)
            return stored;
        var common = stored.Intersect(found).ToImmutableArray();
        return common.IsEmpty ? found : common;
    }

    private sealed record Resolved(string Image)
    {
        /// <summary>Empty if no platform restriction is known.</summary>
        public ImmutableArray<Platform> Platforms { get; init; } = [];

        public string? Warning { get; init; }
    }
}
