using System.Collections.Concurrent;
using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Queries registries for <see cref="BuiltTag"/>. Serves one request, and looks each tag up once.</summary>
/// <remarks>Every state snapshot here is scoped to the stack's namespace.</remarks>
internal sealed class BuiltTagLookup(RegistryClient registries, TimeProvider time)
{
    /// <summary>Builds and rollbacks need no registry, so they wait for one only briefly.</summary>
    private static readonly TimeSpan BaselineTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, Task<RegistryImage>> _lookups = new(StringComparer.Ordinal);

    /// <summary>Writes the records of the tags that a revision builds, or of all built tags if it is a rollback.
    /// </summary>
    /// <param name="state">with the revision's writes applied</param>
    public async Task<List<Change>> RecordAsync(StateSnapshot state, StackRevision revision, CancellationToken ct)
    {
        var isRollback = revision.RollbackTo is not null;
        if (!isRollback && revision.BuiltImages.IsEmpty)
            return [];
        var built = revision.BuiltImages.Select(DeployedImages.DigestOf).ToHashSet();
        var services = new StackRevisions(state, revision.Stack).Snapshot(revision).Services
            .Where(service => isRollback
                ? BuildRecords.Find(state, revision.Stack, DeployedImages.TagOf(service.Spec)) is not null
                : built.Contains(DeployedImages.DigestOf(service.Spec))
                    && revision.Deployment!.Services.Contains(service.Spec.Name))
            .DistinctBy(service => DeployedImages.TagOf(service.Spec));
        using var deadline = new Deadline(BaselineTimeout, time, ct);
        var now = time.GetUtcNow();
        return BuildRecords.Write(state, [.. (await Task.WhenAll(services.Select(RenewAsync))).OfType<BuildRecord>()]);

        async Task<BuildRecord?> RenewAsync(RecordedService service)
        {
            if (UseOf(service.Spec) is not { } use)
                return null;
            var (tag, login) = (new BuiltTag(state, use), PullCredentials.OfRepository(state, use.Name));
            string? digest = null;
            try
            {
                if (tag.WatchesRegistry(login))
                    digest = (await FindAsync(state, use.Name, login, deadline.Token)).Digest;
            }
            catch (Exception e) when (e is RegistryException or ApiException or OperationCanceledException)
            {
                ct.ThrowIfCancellationRequested();
                digest = IsMissing(e) ? "" : null;
            }
            return tag.Renewed(DeployedImages.Of(service), isRollback, now, digest) with
            {
                IsTrusted = isRollback ? tag.Record!.IsTrusted : BuiltImages.HasTrustedAuthor(service.Spec),
            };
        }
    }

    /// <returns>the tag in the stack's files; null if they name a digest</returns>
    public static TagUse? UseOf(ServiceSpec spec) =>
        ImageName.TryParse(spec.Labels.GetValueOrDefault(StackLabels.Image), out var name) && name.Digest.Length == 0
            ? new(name, spec.Name, spec.Labels)
            : null;

    /// <summary>Resolves a tag for a service. Another stack's build keeps the plain name, so that
    /// <see cref="ImageTag.Pin"/> checks whether the service may run it.</summary>
    /// <param name="stored">null for a new service</param>
    /// <returns>null if the tag is an ordinary one of its registry</returns>
    public async Task<ResolvedImage?> ResolveAsync(
        StateSnapshot state, TagUse use, ServiceSpec? stored, CancellationToken ct)
    {
        if (new BuiltTag(state, use) is { Record: not null, Kept: { } kept } own)
        {
            var found = own.NewerPush() ?? await InRegistryAsync(state, use, own, ct);
            if (found is { IsKept: true, Error: null } && use.IsExplicit)
                found = own.LatestBuild ?? found;
            return DeployedImages.DigestOf(found.Image) == DeployedImages.DigestOf(kept.Image)
                ? found with { Image = kept.Image, Platforms = kept.Platforms } // another name would replace the tasks
                : found;
        }
        return ImageCatalog.HasCopies(state) && new ImageTag(state, use.Name, stored).Resolve() is { } copy
            ? ResolvedImage.Of(use.Name.PinnedTo(copy.Name.Digest), copy.Platform)
            : null;
    }

    private static bool IsMissing(Exception error) =>
        error is RegistryException { Status: StatusCodes.Status404NotFound };

    /// <returns>the kept image, unless the tag has changed in its registry since the baseline</returns>
    private async Task<ResolvedImage> InRegistryAsync(
        StateSnapshot state, TagUse use, BuiltTag tag, CancellationToken ct)
    {
        var (kept, login) = (tag.Kept!, use.Login ?? PullCredentials.OfRepository(state, use.Name));
        if (!tag.WatchesRegistry(login) && !tag.IsUntagged)
            return kept;
        try
        {
            var found = await FindAsync(state, use.Name, login, ct);
            // Without a baseline: the tag cannot have referred to an image that did not exist yet.
            var hasChanged = tag.HasChangedInRegistry(found.Digest) ?? tag.Record!.Meta.UpdatedAt
                < await registries.FindCreationTimeAsync(use.Name with { Digest = found.Digest }, login, ct);
            return hasChanged ? ResolvedImage.Of(use.Name.PinnedTo(found.Digest), found.Platforms) : kept;
        }
        catch (Exception e) when (e is RegistryException or ApiException)
        {
            return IsMissing(e) && !ImageTag.IsFromRegistry(kept.Image) ? kept : kept with { Error = e };
        }
    }

    private Task<RegistryImage> FindAsync(
        StateSnapshot state, ImageName name, RegistryCredentials? login, CancellationToken ct)
    {
        ImagePolicy.Require(state, name.Text);
        return _lookups.GetOrAdd(PushedReference.TagOf(name), _ => registries.FindAsync(name, login, ct));
    }
}
