using Orchestrator.Control.Access;
using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Runs a deploy webhook: a release that only pins a service's image to its tag's digest.</summary>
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
        var response = new ServiceHookAnswerDto
        {
            Service = service.Spec.Name, Image = found.Image, Changed = found.Image != before, Warning = found.Warning,
        };
        if (!response.Changed)
            return response;
        List<string>? warnings = null;
        var verdicts = await OneShotWrites.CommitAsync(
            manager, async target => warnings = await WriteAsync(target, webhook, before, found, ct),
            state => new(ReleaseKind.Webhook) { Services = warnings is null ? [] : NamesInRelease(state, webhook) },
            ct);
        return warnings is null ? null : response with
        {
            Warning = Wire.OrNull(string.Join("; ", warnings.Prepend(found.Warning).OfType<string>().Distinct())),
            OneShots = OneShotMapper.ToDtos(verdicts),
        };
    }

    /// <summary>The one-shots that the service awaits and that have its image get the new image too.</summary>
    /// <returns>warnings; null if the service no longer has the image <paramref name="before"/></returns>
    private static async Task<List<string>?> WriteAsync(
        ManagerContext target, DeployWebhook webhook, string before, Resolved found, CancellationToken ct)
    {
        var (state, author) = (target.State, $"hook {webhook.Id}");
        if (state.Service(webhook.ServiceId) is not { } service || service.Spec.Template.Container.Image != before)
            return null;
        List<string> warnings = [];
        foreach (var oneShot in OneShotsAwaitedBy(state, service).Where(other => MayFollow(target, other, service)))
            warnings.AddRange(
                await ServiceWrites.ChangeAsync(target, oneShot.Id, spec => WithImage(spec, found), author, ct) ?? []);
        warnings.AddRange(MigrationWarnings.Of(WithImage(service.Spec, found), target.State));
        var own = await ServiceWrites.ChangeAsync(
            target, service.Id, spec => spec.Template.Container.Image == before ? WithImage(spec, found) : null, author,
            ct);
        return own is null ? null : [.. own, .. warnings];
    }

    private static ImmutableHashSet<string> NamesInRelease(StateSnapshot state, DeployWebhook webhook)
    {
        var service = state.Service(webhook.ServiceId)!;
        return [.. OneShotsAwaitedBy(state, service).Append(service).Select(item => item.Spec.Name)];
    }

    /// <summary>Includes those of its dependencies, as for a worker that depends on the site.</summary>
    private static IEnumerable<Service> OneShotsAwaitedBy(StateSnapshot state, Service service) =>
        OneShots.DependenciesOf(state, service).Where(other => OneShotHistory.IsKept(state, other)
            && StackObjects.StackOf(other) == StackObjects.StackOf(service));

    /// <summary>The webhook's creator was authorized only for the service, so the one-shot must need no more.</summary>
    private static bool MayFollow(ManagerContext target, Service oneShot, Service service)
    {
        var (spec, account) = (oneShot.Spec, ServiceOptions.ServiceAccount.Of(oneShot.Spec));
        if (DeployedImages.DigestOf(spec) != DeployedImages.DigestOf(service.Spec))
            return false;
        var hasOwnAccount = account.Length > 0 && account != ServiceOptions.ServiceAccount.Of(service.Spec);
        var needsMore = hasOwnAccount || NeedsOf(spec).Except(NeedsOf(service.Spec)).Any()
            || TransitiveAccess.SharedServicesOf(target.State, oneShot)
                .Concat(TransitiveAccess.DependentServicesOf(target.State, oneShot)).Any();
        return !needsMore || target.State.Access is null; // without users, only the administrator creates webhooks

        IEnumerable<string> NeedsOf(ServiceSpec other) =>
            HostPermissions.Of(other, target.State, target.TlsPort).Select(need => need.Kind);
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
