using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Queries registries for <see cref="BuiltTag"/>. Serves one request, and looks each tag up once.</summary>
/// <remarks>Every state snapshot here is scoped to the stack's namespace.</remarks>
internal sealed class BuiltTagLookup(RegistryClient registries, TimeProvider time)
{
    /// <summary>Builds and rollbacks need no registry, so they wait for one only briefly.</summary>
    private static readonly TimeSpan BaselineTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, Task<RegistryImage?>> _lookups = new(StringComparer.Ordinal);

    /// <summary>The caller's credentials; null for those that are stored with the services.</summary>
    public RegistryCredentials? Credentials { get; init; }

    /// <summary>A service that runs its registry's image takes the tag even if it is unchanged.</summary>
    public bool ResolvesAlways { get; init; }

    /// <summary>The baselines of the tags that a revision builds, or of all built tags if it is a rollback.</summary>
    /// <param name="state">with the revision's writes applied</param>
    public async Task<ImmutableArray<TagBaseline>> NewBaselinesAsync(
        StateSnapshot state, StackRevision revision, CancellationToken ct)
    {
        if (revision is { RollbackTo: null, BuiltImages.IsEmpty: true })
            return [];
        var snapshot = new StackRevisions(state, revision.Stack).Snapshot(revision);
        var tags = snapshot.Services.Select(service => BuiltTag.Of(state, service)).OfType<BuiltTag>()
            .Where(IsRenewed).DistinctBy(tag => tag.Tag);
        using var deadline = new Deadline(BaselineTimeout, time, ct);
        var now = time.GetUtcNow();
        return [.. await Task.WhenAll(tags.Select(async tag => tag.NewBaseline(now, await DigestOfAsync(tag))))];

        bool IsRenewed(BuiltTag tag) => revision.RollbackTo is null
            ? revision.BuiltImages.Any(built => DeployedImages.DigestOf(built) == DeployedImages.DigestOf(tag.Image))
            : snapshot.TagBaselines.Any(baseline => baseline.Tag == tag.Tag);

        async Task<string?> DigestOfAsync(BuiltTag tag)
        {
            try
            {
                return tag.WatchesRegistry ? (await FindAsync(state, tag, deadline.Token))?.Digest ?? "" : null;
            }
            catch (Exception e) when (e is RegistryException or ApiException or OperationCanceledException)
            {
                ct.ThrowIfCancellationRequested();
                return null;
            }
        }
    }

    /// <summary>Replaces the kept image if its tag has changed since the baseline.</summary>
    public async Task<DeployedImageDto> ResolveAsync(
        StateSnapshot state, DeployedImageDto kept, BuiltTag tag, TagBaseline baseline, CancellationToken ct)
    {
        if (tag.PushSince(baseline) is { } push)
            return Changed(kept, push.Tag == tag.Tag ? tag.Name : push.Name, push.Name.Digest, [push.Platform]);
        if (!tag.WatchesRegistry && !tag.IsUntaggedSince(baseline))
            return kept;
        try
        {
            if (await FindAsync(state, tag, ct) is not { } found)
                return tag.IsFromRegistry ? kept with { LookupError = "the registry no longer has the tag" } : kept;
            var hasChanged = tag.HasChangedInRegistry(baseline, found.Digest) ?? await IsCreatedLaterAsync(found);
            return hasChanged || (ResolvesAlways && tag.IsFromRegistry)
                ? Changed(kept, tag.Name, found.Digest, found.Platforms)
                : kept;
        }
        catch (Exception e) when (e is RegistryException or ApiException)
        {
            return kept with { LookupError = e.Message };
        }

        // The tag cannot have referred to an image that did not exist yet.
        async Task<bool> IsCreatedLaterAsync(RegistryImage image) => baseline.At < await registries
            .FindCreationTimeAsync(tag.Name with { Digest = image.Digest }, CredentialsFor(state, tag), ct);
    }

    private static DeployedImageDto Changed(
        DeployedImageDto kept, ImageName name, string digest, ImmutableArray<ImagePlatform> platforms)
    {
        var changed = kept with { TagChanged = true, Revision = null };
        if (DeployedImages.DigestOf(kept.Image) == digest)
            return changed;
        var required = platforms.Select(item => new PlatformDto { Os = item.Os, Architecture = item.NodeArchitecture });
        return changed with { Image = name.PinnedTo(digest), Platforms = [.. required.Distinct()], Built = false };
    }

    /// <returns>null if the registry lacks the tag</returns>
    private Task<RegistryImage?> FindAsync(StateSnapshot state, BuiltTag tag, CancellationToken ct)
    {
        ImagePolicy.Require(state, Namespaces.FromStored(state.Scope!), tag.Name.Text);
        if (!_lookups.TryGetValue(tag.Tag, out var lookup))
            _lookups[tag.Tag] = lookup = RequestAsync();
        return lookup;

        async Task<RegistryImage?> RequestAsync()
        {
            try
            {
                return await registries.FindAsync(tag.Name, CredentialsFor(state, tag), ct);
            }
            catch (RegistryException e) when (e.Status == StatusCodes.Status404NotFound)
            {
                return null;
            }
        }
    }

    private RegistryCredentials? CredentialsFor(StateSnapshot state, BuiltTag tag) =>
        Credentials ?? PullCredentials.OfRepository(state, tag.Name);
}
