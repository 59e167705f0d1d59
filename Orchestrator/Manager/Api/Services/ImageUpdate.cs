using Orchestrator.Control.Access;
using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Volumes;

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
            Service = service.Spec.Name, Image = found.Image, Changed = found.Image != before,
            Warning = found.Error is not { } error ? null
                : ImageName.IsImmutable(found.Image) ? $"{desired.Text} keeps its previous digest: {error.Message}"
                : $"{desired.Text} is not pinned: {error.Message}. Each node resolves the tag itself",
        };
        if (!response.Changed)
            return response;
        await KeptImageFiles.RequireNoneAsync(manager, service with { Spec = WithImage(service.Spec, found) }, ct);
        List<string>? warnings = null;
        var verdicts = await OneShotWrites.CommitAsync(
            manager, async target => warnings = await WriteAsync(target, webhook, before, found, ct),
            state => new(ReleaseKind.Webhook) { Services = warnings is null ? [] : NamesInRelease(state, webhook) },
            ct);
        return warnings is null ? null : response with
        {
            Warning = Wire.OrNull(string.Join("; ", warnings.Prepend(response.Warning).OfType<string>().Distinct())),
            OneShots = OneShotMapper.ToDtos(verdicts),
        };
    }

    /// <summary>The one-shots that the service awaits and that have its image get the new image too.</summary>
    /// <returns>warnings; null if the service no longer has the image <paramref name="before"/></returns>
    private static async Task<List<string>?> WriteAsync(
        ManagerContext target, DeployWebhook webhook, string before, ResolvedImage found, CancellationToken ct)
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
        var stored = current;
        current = PlainNameOf(manager.State, spec, stored);
        if (image.Length > 0)
            return InSameRepository(stored, current, tag, image);
        if (tag.Length > 0)
            return ImageName.TryParse($"{current.Name}:{tag}", out var tagged) && tagged.Digest.Length == 0
                ? tagged
                : throw ApiException.Bad($"tag: '{tag}' is not a valid image tag");
        return current.Tag.Length == 0 && current.Digest.Length > 0
            ? throw ApiException.Conflict($"service {spec.Name} is pinned to {text}: specify a tag with ?tag=…")
            : current.WithoutDigest;
    }

    /// <summary>A build is stored under a private name. Its record has the tag, which a push or a registry may set too.
    /// </summary>
    public static ImageName PlainNameOf(StateSnapshot state, ServiceSpec spec, ImageName stored)
    {
        var record = state.All(StoredKinds.Builds).Values
            .Where(one => PrivateImages.OwnerOf(one.Image) is not null
                && PrivateImages.RepositoryOf(one.Image) == PrivateImages.RepositoryOf(stored.Text))
            .MinBy(one => (one.Tag != DeployedImages.TagOf(spec), !HasStoredTag(one)));
        if (!ImageName.TryParse(record?.Tag, out var plain))
            return stored;
        return HasStoredTag(record!) ? plain : plain with { Tag = stored.Tag, Digest = stored.Digest };

        bool HasStoredTag(BuildRecord one) => ImageName.NamesOf(one.Image)[1] == PushedReference.TagOf(stored);
    }

    private ImageName InSameRepository(ImageName stored, ImageName plain, string tag, string image)
    {
        if (tag.Length > 0)
            throw ApiException.Bad("tag and image are mutually exclusive");
        if (!ImageName.TryParse(image, out var other))
            throw ApiException.Bad($"image: '{image}' is not a valid image name");
        var (repository, own) = (PrivateImages.RepositoryOf(image), PrivateImages.RepositoryOf(stored.Text));
        return repository == own || (other.Registry, other.Path) == (plain.Registry, plain.Path)
            || PrivateImages.RepositoryOf(new ImageTag(manager.State, other).PrivateText) == own
                ? other
                : throw ApiException.Bad(
                    $"image: '{image}' is not in {plain.Name}, the only repository that this webhook accepts");
    }

    /// <param name="isExplicit">a tag was given, so it may stay unpinned for each node to resolve</param>
    /// <returns>an image with an error is unpinned, or a build whose registry did not respond</returns>
    private async Task<ResolvedImage> ResolveAsync(
        Service service, ImageName desired, bool isExplicit, CancellationToken ct)
    {
        if (desired.Digest.Length > 0)
            return new(desired.Text, []);
        var state = manager.State.In(service.Namespace);
        var login = RegistryCredentials.Read(PullCredentials.For(state, service, desired.Text));
        var use = new TagUse(desired, service.Spec.Name, service.Spec.Labels) { Login = login, IsExplicit = true };
        var found = await new BuiltTagLookup(registries, manager.Time).ResolveAsync(state, use, service.Spec, ct);
        if (found is { IsUncertain: true, Error: { } error })
            throw NotUpdated(error);
        if (found is not null)
            return found with { Image = new ImageTag(state, desired, service.Spec).AsRequested(found.Image) };
        if (!use.Pulls)
            return isExplicit ? new(desired.Text, []) : throw ApiException.Conflict(
                $"the nodes do not query a registry for service {service.Spec.Name} (label "
                + $"{ServiceOptions.Pull.Label}): specify a tag with ?tag=…");
        try
        {
            var image = await registries.FindAsync(desired, login, ct);
            return ResolvedImage.Of(desired.PinnedTo(image.Digest), image.Platforms);
        }
        catch (RegistryException e)
        {
            return isExplicit && e.Status is 401 or 403 ? new(desired.Text, []) { Error = e } : throw NotUpdated(e);
        }

        ApiException NotUpdated(Exception cause) =>
            new(502, $"service {service.Spec.Name} was not updated: {cause.Message}");
    }

    /// <summary>Also updates other containers that use the main container's image, such as a migration.</summary>
    private static ServiceSpec WithImage(ServiceSpec spec, ResolvedImage found)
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
}
