using Orchestrator.Control.Images;
using Orchestrator.Core.Images;

namespace Orchestrator.Control.Stacks;

/// <summary>Decides whether a tag that a stack has built has changed since its baseline. Pure.</summary>
/// <remarks>The tag has two sources: the pushes to the nodes, which take precedence, and its registry. A build is also
/// pushed to the nodes, but is no change: it may have failed, or belong to another stack.</remarks>
public sealed class BuiltTag
{
    private readonly StateSnapshot _state;
    private readonly ServiceSpec _spec;
    private readonly string _privateTag;

    private BuiltTag(StateSnapshot state, ServiceSpec spec, ImageName name, string image)
    {
        (_state, _spec, Name, Image, Tag) = (state, spec, name, image, TagBaselines.TagOf(spec));
        _privateTag = PrivateImages.NameOf(Namespaces.FromStored(spec.Namespace), Tag);
    }

    /// <summary>As the Compose file has it.</summary>
    public ImageName Name { get; }

    /// <inheritdoc cref="TagBaseline.Tag"/>
    public string Tag { get; }

    /// <summary>The image that the service keeps while the tag is unchanged.</summary>
    public string Image { get; }

    public bool IsFromRegistry => !PushedReference.IsPushed(Image);

    /// <summary>A name without a host, such as <c>shop/web</c>, may belong to a third party on Docker Hub.</summary>
    public bool WatchesRegistry => ServiceOptions.Pull.Of(_spec) == PullPolicy.Always
        && (IsFromRegistry || Name.Name.StartsWith($"{Name.Registry}/", StringComparison.Ordinal));

    private List<ImageCopy> Copies =>
        field ??= [.. ImageCatalog.Copies(_state).Where(copy => copy.Tag == Tag || copy.Tag == _privateTag)];

    /// <returns>null unless the service's image is a pinned version of the tag in its Compose file</returns>
    public static BuiltTag? Of(StateSnapshot state, RecordedService service)
    {
        var (written, image) = (service.Spec.Labels.GetValueOrDefault(StackLabels.Image), DeployedImages.Of(service));
        if (!ImageName.TryParse(written, out var name) || name.Digest.Length > 0
            || !ImageName.TryParse(image, out var pinned) || pinned.Digest.Length == 0)
            return null;
        var tag = new BuiltTag(state, service.Spec, name, image);
        var deployedTag = PushedReference.TagOf(pinned);
        return deployedTag == tag.Tag || deployedTag == tag._privateTag ? tag : null;
    }

    public TagBaseline NewBaseline(DateTimeOffset now, string? registryDigest) => new()
    {
        Tag = Tag, Image = Image, At = now, RegistryDigest = registryDigest,
        PushedAt = ImageCatalog.Latest(_state, Copies)?.Image.TaggedAt ?? 0,
    };

    /// <returns>null unless <c>image push</c> has set the tag since the baseline</returns>
    public ImageCopy? PushSince(TagBaseline baseline) =>
        ImageCatalog.Latest(_state, Copies) is { } latest && latest.Image.TaggedAt > baseline.PushedAt
        && !MayBeBuild(latest) ? latest : null;

    /// <summary>Whether <c>image untag</c> has returned the tag to its registry. Lost nodes leave no copies.</summary>
    public bool IsUntaggedSince(TagBaseline baseline) =>
        baseline.PushedAt > 0 && Copies.Count > 0 && Copies.TrueForAll(copy => copy.Image.TaggedAt == 0);

    /// <returns>null if the registry's earlier digest is unknown</returns>
    public bool? HasChangedInRegistry(TagBaseline baseline, string digest)
    {
        // A service that has taken one change follows the registry, even back to the baseline's digest.
        if (IsUntaggedSince(baseline) || (IsFromRegistry && Image != baseline.Image))
            return true;
        return baseline.RegistryDigest is null ? null : baseline.RegistryDigest != digest;
    }

    private bool MayBeBuild(ImageCopy copy)
    {
        if (copy.Image.Origin.Length > 0)
            return copy.Image.Origin != TagOrigins.Push;
        // An older copy has no origin, and a private one may be missing from the recorded builds too.
        return PrivateImages.OwnerOf(Image) is not null || copy.Tag == _privateTag
            || _state.AllNamespaces.All(StoredKinds.StackRevisions).Values.SelectMany(revision => revision.BuiltImages)
                .Any(built => built.EndsWith(copy.Name.Digest, StringComparison.Ordinal));
    }
}
