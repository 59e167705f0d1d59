using Orchestrator.Control.Images;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Chooses the image of each desired container: the one that was built for this deployment, the one that runs
/// in another stack, or the one that its tag means.</summary>
internal sealed class StackImages(StackChanges changes, ImageLookups lookups, BuiltTagLookup tags)
{
    public const string Always = "always";
    public const string Changed = "changed";
    public const string Never = "never";

    private DesiredStackDto Document => changes.Document;

    /// <exception cref="ApiException">an image was never built, or a registry does not tell whether a deployed tag has
    /// moved</exception>
    public async Task ResolveAsync(CancellationToken ct)
    {
        var uses = changes.Services.SelectMany(UsesOf).ToList();
        if (Document.ImagesFrom is { } source)
            Promote(uses, new(changes, source));
        await Task.WhenAll(uses.Select(async use => use.Found ??= Built(use) ?? await LookUpAsync(use, ct)));
        changes.Refuse(
            StatusCodes.Status400BadRequest,
            uses.Where(use => use.Found is null && IsGenerated(use)).Select(use => use.Problem(
                "no image is specified: use stack deploy --build, or set image to the name of the built image")),
            code: ErrorCodes.BuildRequired);
        var failed = uses.FindAll(use => use.Found?.IsUncertain == true);
        changes.Refuse(
            StatusCodes.Status502BadGateway,
            failed.Select(use => use.Problem(
                $"{use.Tag} may have a newer image, but cannot be resolved: {use.Found!.Error!.Message}")),
            string.Join('\n', failed.Select(LoginHint).OfType<string>().Distinct()
                .Append("To keep the deployed images, add --resolve-image changed")));
        uses.ForEach(Apply);
        uses.ForEach(RequireTrusted);
        changes.Warnings.AddRange(uses.SelectMany(WarningsOf).Distinct());
        if (string.Join(", ", uses.Where(HasEarlierBuild).Select(use => use.Service.Name).Distinct()) is [_, ..] names)
            changes.Kept.Add($"these services have the images of earlier builds: {names}. To deploy your present "
                + "source, add --build");
    }

    private static IEnumerable<Use> UsesOf(ServiceChange change)
    {
        var (task, old) = (change.Desired.TaskTemplate!, change.Stored?.Spec.Template);
        return (task.Pod?.Containers ?? []).Where(item => item.ContainerSpec is not null)
            .Select(item => new Use(
                change, item.Name ?? "", item.ContainerSpec!, item.Options,
                old?.PodContainer(item.Name ?? "")?.Container.Image))
            .Prepend(new(change, null, task.ContainerSpec!, change.Desired.Labels, old?.Container.Image));
    }

    private bool IsGenerated(Use use) => Document.GeneratedImages?.Contains(use.Tag) == true;

    private bool IsBuildable(Use use) => Document.BuildableImages?.Contains(use.Tag) == true;

    private bool HasEarlierBuild(Use use) =>
        use is { IsNew: false, Found: { } found } && (found.IsKept || IsBuildable(use))
        && (IsGenerated(use) || (PushedReference.TryParse(found.Image, out var name)
            && ImageTag.IsBuild(changes.State, (new ImageTag(changes.State, name).Resolve()?.Name ?? name).Text)));

    /// <summary>A container that the other stack lacks follows one with the same build.</summary>
    private void Promote(List<Use> uses, PromotedImages source)
    {
        uses.ForEach(use => use.Found = source.Find(use.Service, use.ContainerName));
        foreach (var use in uses)
        {
            if (IsBuildable(use))
                use.Found ??= uses.Find(other => other.Tag == use.Tag && other.Found is not null)?.Found;
            if (use.Found is not { Image: var image })
                continue;
            if (ImageName.TryParse(image, out var name) && !ImageName.IsImmutable(image))
            {
                var problem = $"the source of service {use.Service.Name} has not pinned {image} to a digest";
                if (new ImageTag(changes.State, name).Resolve() is not null) // the tag would mean another image here
                    throw changes.Refusal(
                        StatusCodes.Status409Conflict, problem, [], "Deploy it with --build, or from a registry");
                if (Document.ResolveImages != Never && ImageLookups.RunsContainers(changes.State))
                    changes.Warnings.Add($"{problem}, so the two may run different versions of the image");
            }
            image = StoredNameOf(use, DeployedImages.DigestOf(image)) ?? image;
            (use.IsNew, use.Found) = (true, use.Found with { Image = image });
            changes.Manager.PromotedImages!.Add(image);
            // Later deployments keep it as they keep a build. Any other tag means its push or its registry again.
            if (ImageName.IsImmutable(image) && (IsBuildable(use) || ImageTag.IsBuild(changes.State, image)
                || BuildRecords.Find(changes.State, changes.Stack, ImageName.NamesOf(use.Tag)[^1]) is not null))
                changes.BuiltImages[image] = null;
        }
    }

    private ResolvedImage? Built(Use use)
    {
        if (Document.BuiltImages?.GetValueOrDefault(use.Tag) is not { } built)
            return null;
        var isPinned = ImageName.IsImmutable(use.Tag); // the client has put the build elsewhere
        var image = isPinned ? use.Tag : $"{PrivateImages.NameOf(changes.Name, use.Tag)}@{built.Digest}";
        if (!isPinned && !PushedReference.TryParse(image, out _))
            throw ApiException.Bad($"BuiltImages: {use.Tag} needs the digest of a pushed image");
        image = StoredNameOf(use, built.Digest) ?? image;
        (use.IsNew, changes.BuiltImages[image]) = (true, built.Volumes);
        changes.Manager.BuiltImages!.Add(image);
        return built.Platform is { } platform
            ? ResolvedImage.Of(image, new ImagePlatform(platform.Architecture ?? "", platform.Os ?? "", ""))
            : new(image, []);
    }

    /// <summary>A service keeps the same content under its earlier name, so that its tasks stay.</summary>
    private string? StoredNameOf(Use use, string digest) => PushedReference.TryParse(use.Stored, out var stored)
        && stored.Digest == digest && ImageCatalog.Resolve(changes.State, stored) is not null ? use.Stored : null;

    /// <returns>null leaves the image as the document has it</returns>
    private async Task<ResolvedImage?> LookUpAsync(Use use, CancellationToken ct)
    {
        if (!ImageName.TryParse(use.Tag, out var name) || name.Digest.Length > 0)
            return null; // a program that runs without a container, or pinned in the file
        var (state, stored, mode) = (changes.State, use.Service.Stored?.Spec, Document.ResolveImages);
        var auth = RegistryCredentials.HeaderFor(use.Tag, use.Service.RegistryAuth ?? "");
        var labels = Wire.Strings(use.Options).SetItem(StackLabels.Namespace, changes.Stack);
        var tag = new TagUse(name, use.Service.Name, labels)
        {
            Login = RegistryHeader.Credentials(auth), IsExplicit = mode == Always,
        };
        var own = new BuiltTag(state, tag);
        if (IsGenerated(use)) // the name is the same in all namespaces, so a push may be meant for another one
            return own.Kept;
        if (mode is Changed or Never && (own.Record is null ? null : own.Kept) is { } kept)
            return kept;
        if (mode is Changed or Never && use.Stored is { } previous && new ImageTag(state, name).IsVersion(previous))
            return new(previous, stored!.Template.Placement?.Platforms ?? []);
        return await tags.ResolveAsync(state, tag, stored, ct)
            ?? (mode == Never || !tag.Pulls || !ImageLookups.RunsContainers(state)
                ? null
                : await lookups.InRegistryAsync(changes.Manager, tag, auth, stored, ct));
    }

    private static void Apply(Use use)
    {
        if (use.Found is not { } found)
            return;
        use.Container.Image = found.Image;
        if (use.ContainerName is null && !found.Platforms.IsEmpty) // those in the file take precedence
            (use.Service.Desired.TaskTemplate!.Placement ??= new()).Platforms ??=
                [.. found.Platforms.Select(NodeMapper.Platform)];
    }

    /// <summary>Any deployer can build a tag in this stack. A service that has the private name already is safe, since
    /// pushes to that name need its permissions.</summary>
    private void RequireTrusted(Use use)
    {
        if (use is { IsNew: false, Found.Image: var image } && PrivateImages.OwnerOf(image) is not null
            && PrivateImages.RepositoryOf(use.Stored ?? "") != PrivateImages.RepositoryOf(image)
            && ImageName.TryParse(use.Tag, out var name) && PrivateImages.OwnerOf(use.Tag) is null)
            BuiltImages.RequireTrusted(changes.State, ServiceSpecMapper.FromDto(use.Service.Desired), name, image);
    }

    private IEnumerable<string> WarningsOf(Use use)
    {
        var (image, hint) = (use.Container.Image ?? "", LoginHint(use) is { } text ? $"\n  {text}" : "");
        if (use.Found?.Error is { } error)
            yield return ImageName.IsImmutable(image)
                ? $"{use.Tag} keeps its previous digest: {error.Message}{hint}"
                : $"{use.Tag} is not pinned to a digest: {error.Message.TrimEnd('.')}. Each node resolves the tag "
                    + "itself, so tasks may run different versions of the image."
                    + (use.Stored == image
                        ? " A newer image with this tag replaces no task: use service update --force."
                        : "")
                    + hint;
        if (use is { Found: { IsKept: true, Revision: { } revision }, Stored: not null } && use.Stored != image)
            yield return $"service {use.Service.Name} gets the image of revision {revision}, the last "
                + "successful one";
        // A tag that was pushed to the nodes shadows the same tag in the registry that it names.
        if (!IsBuildable(use) && !use.IsNew && PushedReference.TryParse(image, out var name)
            && name.Name.StartsWith($"{name.Registry}/", StringComparison.Ordinal))
            yield return $"{name.WithoutDigest.Text} is the image that was pushed to the nodes. To take it from its "
                + $"registry, run swarmnet image untag {name.WithoutDigest.Text}, and deploy again";
        // Docker Compose builds an image that it cannot pull. Otherwise the client warns of each build section.
        if (changes.IsCompose && Document.ResolveImages != Never && !ImageName.IsImmutable(image) && IsBuildable(use))
            yield return $"{image} has a build section. If the nodes lack it, add --build";
    }

    private static string? LoginHint(Use use) =>
        use.Found?.Error is RegistryException { Status: 401 or 403 }
        && use.Service.RegistryAuth is null && ImageName.TryParse(use.Tag, out var name)
            ? $"The registry may require credentials: run swarmnet login {name.Registry}, then use --with-registry-auth"
            : null;

    /// <summary>One container's image.</summary>
    /// <param name="ContainerName">null for the main container</param>
    /// <param name="Options">the labels that hold its pull policy</param>
    /// <param name="Stored">the image that the container has now</param>
    private sealed record Use(
        ServiceChange Service, string? ContainerName, ContainerSpecDto Container,
        IReadOnlyDictionary<string, string>? Options, string? Stored)
    {
        /// <summary>As the document has it.</summary>
        public string Tag { get; } = Container.Image ?? "";

        public ResolvedImage? Found { get; set; }

        /// <summary>The deployment builds the image, or takes it from another stack.</summary>
        public bool IsNew { get; set; }

        public (string? Location, string Text) Problem(string text) =>
            (Service.Planned.Location, $"{Service.Subject}: {text}");
    }
}
