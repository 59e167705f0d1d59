using Orchestrator.Contracts;
using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Services;

/// <summary>
/// Updates a service's image, pinned to the digest that the tag currently resolves to. Nothing else changes, and the
/// service's update policy controls how its tasks are replaced.
/// </summary>
internal sealed class ImageUpdate(ManagerContext manager, RegistryClient registries)
{
    /// <param name="tag">if empty, the service's current tag is resolved again</param>
    /// <param name="named">instead of a tag, an image of the same repository</param>
    /// <exception cref="ApiException">the update failed; the service is unchanged</exception>
    public async Task<ServiceHookAnswerDto> RunAsync(ServiceHook hook, string tag, string named, CancellationToken ct)
    {
        while (true)
        {
            var service = manager.State.Service(hook.ServiceId) ?? throw Gone(hook);
            var before = service.Spec.Template.Container.Image;
            var wanted = Wanted(service.Spec, tag, named);
            var found = await ResolveAsync(service, wanted, mayStayOpen: tag.Length + named.Length > 0, ct);
            var changed = found.Image != before;
            // After a concurrent image change, resolve again: this digest may be older than the stored one.
            var warnings = !changed ? [] : await ServiceWrites.ChangeAsync(
                manager, hook.ServiceId, spec => spec.Template.Container.Image == before ? With(spec, found) : null,
                $"hook {hook.Id}", ct);
            if (warnings is not null)
                return new ServiceHookAnswerDto
                {
                    Service = service.Spec.Name, Image = found.Image, Changed = changed,
                    Warning = Wire.OrNull(string.Join("; ", warnings.Prepend(found.Warning).OfType<string>())),
                };
        }
    }

    private static ApiException Gone(ServiceHook hook) =>
        ApiException.Missing($"the service of deploy webhook {hook.Id} no longer exists");

    private ImageName Wanted(ServiceSpec spec, string tag, string named)
    {
        var text = spec.Template.Container.Image;
        if (!manager.State.Nodes.Values.Any(node => node.Description.RunsImages)
            || !ImageName.TryParse(text, out var present))
            throw ApiException.Conflict($"service {spec.Name} runs '{text}', which is not a registry image");
        if (named.Length > 0)
            return Named(spec.Namespace, present, tag, named);
        if (tag.Length > 0)
            return ImageName.TryParse($"{present.Name}:{tag}", out var tagged) && tagged.Digest.Length == 0
                ? tagged
                : throw ApiException.Bad($"tag: '{tag}' is not a valid image tag");
        return present.Tag.Length == 0 && present.Digest.Length > 0
            ? throw ApiException.Conflict($"service {spec.Name} is pinned to {text}: specify a tag with ?tag=…")
            : present.WithoutDigest;
    }

    private static ImageName Named(string space, ImageName present, string tag, string named)
    {
        if (tag.Length > 0)
            throw ApiException.Bad("tag and image are mutually exclusive");
        if (!ImageName.TryParse(named, out var other))
            throw ApiException.Bad($"image: '{named}' is not a valid image name");
        if (GeneratedTags.PrivateNameOf(space, other) is { } own && own.Path == present.Path)
            other = own;
        return other.Registry == present.Registry && other.Path == present.Path ? other : throw ApiException.Bad(
            $"image: '{named}' is not in {present.Name}, the only repository that this webhook accepts");
    }

    /// <param name="mayStayOpen">a tag was given, so it may stay unpinned for each node to resolve</param>
    private async Task<Resolved> ResolveAsync(
        Service service, ImageName wanted, bool mayStayOpen, CancellationToken ct)
    {
        var pushed = GeneratedTags.Find(manager.State, wanted);
        // Images preloaded on the nodes cannot be found by a registry digest.
        var isPreloaded = pushed is null && ServiceOptions.Pull.Of(service.Spec) != PullPolicy.Always;
        if (isPreloaded && !mayStayOpen)
            throw ApiException.Conflict($"the nodes do not query a registry for service {service.Spec.Name} (label "
                + $"{ServiceOptions.Pull.Label}): specify a tag with ?tag=…");
        if (isPreloaded || wanted.Digest.Length > 0)
            return new Resolved(wanted.Text);
        var header = PullCredentials.For(manager.State, service, wanted.Text);
        try
        {
            var image = pushed ?? await registries.FindAsync(wanted, RegistryCredentials.Read(header), ct);
            return new Resolved(wanted.PinnedTo(image.Digest))
            {
                Platforms =
                [
                    .. image.Platforms.Select(platform => new Platform
                    {
                        Os = platform.Os, Architecture = platform.Condition ?? "",
                    }).Distinct(),
                ],
            };
        }
        catch (RegistryException e) when (mayStayOpen && e.Status is 401 or 403)
        {
            return new Resolved(wanted.Text)
            {
                Warning = $"{wanted.Text} is not pinned: {e.Message}. Each node resolves the tag itself",
            };
        }
        catch (RegistryException e)
        {
            throw new ApiException(502, $"service {service.Spec.Name} was not updated: {e.Message}");
        }
    }

    /// <summary>Other containers with the main container's image follow it, such as a migration.</summary>
    private static ServiceSpec With(ServiceSpec spec, Resolved found)
    {
        var before = spec.Template.Container.Image;
        var template = spec.Template.MapContainers(container =>
            container.Image == before || container.Image == before.Split('@')[0]
                ? container with { Image = found.Image }
                : container);
        var platforms = template.AllImages().All(image => image == found.Image)
            ? found.Platforms
            : Narrowed(template.Placement?.Platforms ?? [], found.Platforms);
        var placement = platforms.IsEmpty && template.Placement is null
            ? null
            : (template.Placement ?? new Placement()) with { Platforms = platforms };
        return spec with { Template = template with { Placement = placement } };
    }

    /// <summary>Intersects with the stored platforms, which also cover the other containers' images.</summary>
    private static ImmutableArray<Platform> Narrowed(ImmutableArray<Platform> stored, ImmutableArray<Platform> found) =>
        found.IsEmpty ? stored
        : stored.Intersect(found).ToImmutableArray() is { IsEmpty: false } common ? common
        : found;

    private sealed record Resolved(string Image)
    {
        /// <summary>Empty if no platform restriction is known.</summary>
        public ImmutableArray<Platform> Platforms { get; init; } = [];

        public string? Warning { get; init; }
    }
}
