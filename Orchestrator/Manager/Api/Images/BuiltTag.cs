using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Images;

/// <summary>A service's use of a tag.</summary>
/// <param name="Labels">the service's labels, which name its stack and its pull policy</param>
internal sealed record TagUse(ImageName Name, string Service, IReadOnlyDictionary<string, string>? Labels)
{
    /// <summary>The caller's credentials; null for those that are stored with the services.</summary>
    public RegistryCredentials? Login { get; init; }

    /// <summary>Takes the newest image even after a rollback or a failed deployment.</summary>
    public bool IsExplicit { get; init; }

    public string Stack => Labels?.GetValueOrDefault(StackLabels.Namespace) ?? "";

    /// <summary>Otherwise the image may be preloaded, and have no registry digest to match.</summary>
    public bool Pulls => Labels?.GetValueOrDefault(ServiceOptions.Pull.Label) is null or "always";
}

/// <param name="Platforms">empty if no restriction is known</param>
internal sealed record ResolvedImage(string Image, ImmutableArray<Platform> Platforms)
{
    /// <summary>The stack has had it before, and the tag has not changed since.</summary>
    public bool IsKept { get; init; }

    /// <summary>The successful revision from which it is kept.</summary>
    public ulong? Revision { get; init; }

    /// <summary>Why the registry did not tell whether the tag has changed.</summary>
    public Exception? Error { get; init; }

    /// <summary>The image came from a registry that may have a newer one, which must not go unnoticed.</summary>
    public bool IsUncertain => Error is RegistryException && ImageTag.IsFromRegistry(Image);

    public static ResolvedImage Of(string image, params IEnumerable<ImagePlatform> platforms) =>
        new(image, [.. platforms.Select(PlatformOf).Distinct()]);

    public static ResolvedImage Of(RecordedService service) =>
        new(DeployedImages.Of(service), service.Spec.Template.Placement?.Platforms ?? []);

    private static Platform PlatformOf(ImagePlatform one) =>
        new() { Os = one.Os, Architecture = one.NodeArchitecture ?? "" };
}

/// <summary>A tag in the stack that has built it. It means the newest of build, push and registry. Pure.</summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class BuiltTag(StateSnapshot state, TagUse use)
{
    private readonly ImageTag _tag = new(state, use.Name);
    private readonly StackRevisions _history = new(state, use.Stack);

    /// <summary>Null if the stack has never built the tag.</summary>
    public BuildRecord? Record { get; } = BuildRecords.Find(state, use.Stack, PushedReference.TagOf(use.Name));

    /// <summary>The image of the last successful deployment or rollback, or else the last build that a node has.
    /// </summary>
    public ResolvedImage? Kept => field ??= (LastDeployed() ?? (Record is null ? Present() : LatestBuild)) is { } found
        ? found with { IsKept = true }
        : null;

    public ResolvedImage? LatestBuild => _tag.CopyOf(Record!.Image) is { } copy
        ? ResolvedImage.Of(Record.Image, copy.Platform)
        : null;

    /// <summary>Whether <c>image untag</c> has returned the tag to its registry. Lost nodes leave no copies.</summary>
    public bool IsUntagged =>
        Record!.WasTagged && _tag.Copies.Count > 0 && _tag.Copies.TrueForAll(copy => copy.Image.TaggedAt == 0);

    private ImageCopy? PrivatePush => _tag.Private is { Image.Origin: TagOrigins.Push } copy ? copy : null;

    /// <summary>A name without a host, such as <c>shop/web</c>, may belong to a third party on Docker Hub. It is the
    /// user's if the stack has taken the tag from there, or has the login of its owner.</summary>
    public bool WatchesRegistry(RegistryCredentials? login) => use.Pulls
        && (use.Name.Name.StartsWith($"{use.Name.Registry}/", StringComparison.Ordinal)
            || Record?.RegistryDigest is not null || login?.User == use.Name.Path.Split('/')[0]
            || _history.All.SelectMany(revision => revision.Services).Select(DeployedImages.Of)
                .Any(image => ImageTag.IsFromRegistry(image) && ImageName.NamesOf(image)[1] == _tag.Text));

    /// <returns>null unless <c>image push</c> has set the tag since the baseline</returns>
    public ResolvedImage? NewerPush()
    {
        var push = new[] { _tag.Push, PrivatePush }.MaxBy(copy => copy?.Image.TaggedAt);
        var since = use.IsExplicit ? Math.Min(Record!.PushedAt, Record.BuiltAt) : Record!.PushedAt;
        return push?.Image.TaggedAt > since ? ResolvedImage.Of(_tag.NameOf(push), push.Platform) : null;
    }

    /// <returns>null if the registry's earlier digest is unknown</returns>
    public bool? HasChangedInRegistry(string digest)
    {
        // A service that has taken one change follows the registry, even back to the baseline's digest.
        var follows = use.IsExplicit || Kept!.Image != (Record!.RestoredImage ?? Record.Image);
        if (IsUntagged || (follows && ImageTag.IsFromRegistry(Kept!.Image)))
            return true;
        return Record!.RegistryDigest is null ? null : Record.RegistryDigest != digest;
    }

    /// <summary>The record after a build of the image, or after a rollback to it.</summary>
    public BuildRecord Renewed(string image, bool isRollback, DateTimeOffset now, string? registryDigest) => new()
    {
        Stack = use.Stack, Namespace = state.Scope!, Tag = _tag.Text,
        Meta = Record?.Meta.Touched(now) ?? ObjectMeta.New(now),
        Image = isRollback ? Record!.Image : image,
        RestoredImage = isRollback ? image : null,
        BuiltAt = isRollback // the clocks of managers differ, but the build must not precede any push
            ? Record!.BuiltAt
            : _tag.Copies.Select(copy => copy.Image.TaggedAt).Append(now.ToUnixTimeMilliseconds()).Max(),
        PushedAt = Math.Max(_tag.Plain?.Image.TaggedAt ?? 0, PrivatePush?.Image.TaggedAt ?? 0),
        WasTagged = (_tag.Plain ?? _tag.Private) is not null,
        RegistryDigest = registryDigest,
    };

    /// <summary>A revision also records manual changes, and the services that its deployment did not cover. Those
    /// count only if they have the latest build, or if earlier revisions have expired.</summary>
    private ResolvedImage? LastDeployed()
    {
        var all = _history.All;
        return (
            from index in Enumerable.Range(0, all.Count).Reverse()
            let revision = all[index]
            where revision.HasSucceeded && !_history.HasFailed(revision)
            from service in WithTag(revision)
            where ImageName.IsImmutable(DeployedImages.Of(service))
            where DeployedVersions.OutcomeOf(all, revision, service.Spec)
                is VersionOutcome.Succeeded or VersionOutcome.Unfinished
            where Counts(revision, index == 0 ? null : all[index - 1], service.Spec.Name, DeployedImages.Of(service))
            select ResolvedImage.Of(service) with { Revision = revision.Number }).FirstOrDefault();

        bool Counts(StackRevision revision, StackRevision? previous, string service, string image)
        {
            if (Record is { RestoredImage: null } && Record.Image == image)
                return true;
            if (revision.IsExternal)
                return previous is null && (Record is null || revision.BuiltImages.Contains(image));
            return revision.Deployment?.Services.Contains(service) == true
                || previous?.Services.Any(old => old.Spec.Name == service && DeployedImages.Of(old) == image) != true;
        }
    }

    private ResolvedImage? Present() =>
        WithTag(_history.Snapshot(new() { Stack = use.Stack })).Select(ResolvedImage.Of).FirstOrDefault();

    /// <summary>Several services may share a tag. Each prefers the image that it was deployed with.</summary>
    private IEnumerable<RecordedService> WithTag(StackRevision revision) => revision.Services
        .Where(service => DeployedImages.TagOf(service.Spec) == _tag.Text)
        .OrderBy(service => service.Spec.Name != use.Service);
}
