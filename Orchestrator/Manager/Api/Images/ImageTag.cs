using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Api.Images;

/// <summary>What the nodes have for a tag, outside a stack that has built it: the push, or else the namespace's latest
/// build. Pure.</summary>
/// <remarks>A push has the plain tag, such as <c>shop/web:2</c>. A build has the private one, such as
/// <c>swarmnet-ns_blue_shop__web:2</c>. The builds of older clients may have the plain tag too.</remarks>
/// <param name="state">scoped to the namespace; otherwise only the plain tag counts</param>
/// <param name="stored">the service that is to get the image; null for a new one</param>
internal sealed class ImageTag(StateSnapshot state, ImageName name, ServiceSpec? stored = null)
{
    /// <summary>The canonical <c>name:tag</c>.</summary>
    public string Text { get; } = PushedReference.TagOf(name);

    public string PrivateText => field ??=
        state.Scope is { } ns ? PrivateImages.NameOf(Namespaces.FromStored(ns), Text) : Text;

    /// <summary>All versions of the plain and the private tag.</summary>
    public List<ImageCopy> Copies => field ??=
        [.. ImageCatalog.Copies(state).Where(copy => copy.Tag is var tag && (tag == Text || tag == PrivateText))];

    public ImageCopy? Plain => field ??= ImageCatalog.Latest(state, Copies.Where(copy => copy.Tag == Text));

    public ImageCopy? Private => field ??= ImageCatalog.Latest(state, Copies.Where(copy => copy.Tag == PrivateText));

    public ImageCopy? Push => Plain is { } copy && !IsBuild(state, copy.Image.Reference) ? copy : null;

    /// <summary>The service's image, if it has this very tag.</summary>
    public string? Current => SameRepository.FirstOrDefault(image => TagOf(image) == Text);

    /// <summary>A service that has this repository from a push or a registry takes no build of it.</summary>
    public bool RefusesBuilds => SameRepository.Any(image => !IsBuild(state, image));

    private IEnumerable<string> SameRepository => (stored?.Template.AllImages() ?? [])
        .Where(image => PrivateImages.RepositoryOf(image) == PrivateImages.RepositoryOf(Text));

    private IEnumerable<BuildRecord> Records =>
        state.All(StoredKinds.Builds).Values.Where(record => record.Namespace == state.Scope && record.Tag == Text);

    public static bool IsFromRegistry(string? image) =>
        ImageName.TryParse(image, out var name) && name.Digest.Length > 0 && !PushedReference.IsPushed(image!);

    /// <summary>A node reports which command has set a tag, but only while the image has that tag.</summary>
    public static bool IsBuild(StateSnapshot state, string image)
    {
        if (!PushedReference.TryParse(image, out var name) || PrivateImages.OwnerOf(image) is not null)
            return PrivateImages.OwnerOf(image) is not null;
        if (ImageCatalog.Copies(state).Of(image).FirstOrDefault(copy => copy.Image.Origin.Length > 0) is { } stated)
            return stated.Image.Origin == TagOrigins.Build;
        var (all, version) = (state.AllNamespaces, PushedReference.EngineNameOf(name.Text));
        return all.All(StoredKinds.StackRevisions).Values.SelectMany(revision => revision.BuiltImages)
            .Concat(all.Revisions.Values.Where(revision => DeployedImages.HasGeneratedName(revision.Spec, image))
                .Select(revision => revision.Spec.Template.Container.Image))
            .Any(built => PushedReference.EngineNameOf(built) == version);
    }

    /// <summary>Pins tags that the nodes have, which would pull them from a registry, and gives builds their private
    /// names.</summary>
    /// <param name="stored">null for a new service; its images stay as they are if the spec repeats them</param>
    /// <exception cref="ApiException">the service must not get a build</exception>
    public static ServiceSpec Pin(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored)
    {
        if (!ImageCatalog.HasCopies(state))
            return spec;
        var kept = stored?.Template.AllImages().ToList() ?? [];
        var pinned = spec.Template.MapContainers(container => container with { Image = Pinned(container.Image) });
        return pinned.AllImages().SequenceEqual(spec.Template.AllImages()) ? spec : spec with { Template = pinned };

        string Pinned(string image)
        {
            if (kept.Contains(image) || !ImageName.TryParse(image, out var name))
                return image;
            var tag = new ImageTag(state, name, stored);
            if (tag.Resolve() is not { } copy)
                return image;
            var found = tag.NameOf(copy);
            if (found == name.PinnedTo(copy.Name.Digest))
                return name.Digest.Length > 0 ? image : found;
            if (tag.RefusesBuilds) // the client has resolved the tag without regard to the service
                return tag.Current ?? throw ApiException.Conflict(tag.DescribeRefusedBuild());
            if (!kept.Contains(found))
                BuiltImages.RequireTrusted(state, spec, name, found);
            return found;
        }
    }

    /// <summary>A name with a digest gets that version of the plain or the private name.</summary>
    /// <returns>null if the name is to be resolved in its registry</returns>
    public ImageCopy? Resolve()
    {
        if (name.Digest.Length > 0)
            return Records.Select(record => record.Image).Prepend($"{PrivateText}@{name.Digest}").Prepend(name.Text)
                .Where(image => DeployedImages.DigestOf(image) == name.Digest).Select(CopyOf)
                .FirstOrDefault(copy => copy is not null);
        if (RefusesBuilds) // if a build has replaced the push, the name may be a third party's in its registry
            return Push ?? (Plain is null ? null : CopyOf(Current));
        var (push, build) = (Push, LatestBuild());
        // An older copy does not state that it is a push, so only the newer one wins.
        return push is null || (push.Image.Origin.Length == 0 && build?.Image.TaggedAt > push.Image.TaggedAt)
            ? build
            : push;
    }

    /// <summary>The reference by which a service runs the copy.</summary>
    public string NameOf(ImageCopy copy) =>
        PrivateImages.RepositoryOf(copy.Tag) == PrivateImages.RepositoryOf(Text)
            ? name.PinnedTo(copy.Name.Digest)
            : copy.Name.Text;

    /// <summary>Gives a build its plain name, so that <see cref="Pin"/> checks whether the service may run it. A build
    /// that the service has keeps its name.</summary>
    public string AsRequested(string image)
    {
        var digest = DeployedImages.DigestOf(image);
        var same = stored?.Template.AllImages().FirstOrDefault(old => PrivateImages.OwnerOf(old) is not null
            && (old == image || (IsVersion(old) && DeployedImages.DigestOf(old) == digest)));
        return same ?? (PrivateImages.OwnerOf(image) is null ? image : name.PinnedTo(digest));
    }

    /// <summary>Whether the image has the plain or the private tag.</summary>
    public bool IsVersion(string image) => TagOf(image) is { } tag && (tag == Text || tag == PrivateText);

    public ImageCopy? CopyOf(string? image) =>
        PushedReference.TryParse(image, out var pushed) ? ImageCatalog.Resolve(state, pushed) : null;

    public string DescribeRefusedBuild() => $"{Text} is a build of another stack, but the service has its image from "
        + $"a push or a registry. Push the tag, or name the build: {PrivateText}";

    /// <returns>null for a name with only a digest</returns>
    public static string? TagOf(string image) =>
        ImageName.TryParse(image, out var name) && name is not { Tag: "", Digest.Length: > 0 }
            ? PushedReference.TagOf(name)
            : null;

    /// <summary>The private tag shows the namespace's own builds. Only a record shows an image under another name.
    /// </summary>
    private ImageCopy? LatestBuild()
    {
        var record = Records
            .Where(one => TagOf(one.Image) is var tag && (tag == Text ? Plain is not null : tag != PrivateText))
            .MaxBy(one => one.BuiltAt);
        return (record?.BuiltAt > (Private?.Image.TaggedAt ?? 0) ? CopyOf(record.Image) : null) ?? Private ?? Plain;
    }
}
