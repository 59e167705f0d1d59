using Orchestrator.Control.Images;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Resolves the image tags of the desired services to digests, like <c>docker stack deploy</c>.</summary>
internal sealed class StackImages(StackChanges changes, ImageLookups lookups)
{
    public const string Always = "always";
    public const string Changed = "changed";
    public const string Never = "never";

    private string? Mode => changes.Document.ResolveImages;

    /// <exception cref="ApiException">a registry does not tell whether a deployed tag has moved</exception>
    public async Task ResolveAsync(CancellationToken ct)
    {
        var uses = changes.Services.SelectMany(UsesOf).ToList();
        var failures = uses.Zip(await Task.WhenAll(uses.Select(use => PinAsync(use, ct))))
            .Where(pair => pair.Second is not null).ToLookup(pair => IsFromRegistry(pair.First.Previous));
        changes.Refuse(
            StatusCodes.Status502BadGateway,
            failures[true].Select(pair => (pair.First.Service.Planned.Location, $"{pair.First.Service.Subject}: "
                + $"{pair.First.Tag} may have a newer image, but cannot be resolved: {pair.Second!.Message}")),
            string.Join(
                '\n', failures[true].Select(pair => LoginHint(pair.First, pair.Second!)).OfType<string>().Distinct()
                .Append("To keep the deployed images, add --resolve-image changed")));
        changes.Warnings.AddRange(failures[false].Select(pair => KeepOrUnpin(pair.First, pair.Second!)).Distinct());
        WarnOfTags();
    }

    private static IEnumerable<Use> UsesOf(ServiceChange change)
    {
        var (task, old) = (change.Desired.TaskTemplate!, change.Current?.TaskTemplate);
        return (task.Pod?.Containers ?? []).Where(item => item.ContainerSpec is not null)
            .Select(item => new Use(change, item.ContainerSpec!, item.Options,
                old?.Pod?.Containers?.FirstOrDefault(other => other.Name == item.Name)?.ContainerSpec?.Image))
            .Prepend(new(change, task.ContainerSpec!, change.Desired.Labels, old?.ContainerSpec?.Image));
    }

    /// <summary>An unchanged tag keeps its stored digest and platforms unless it is resolved.</summary>
    /// <returns>the error of a failed lookup</returns>
    private async Task<ApiException?> PinAsync(Use use, CancellationToken ct)
    {
        if (!ImageName.TryParse(use.Container.Image, out var name) || name.Digest.Length > 0)
            return null; // a program that runs without a container, or pinned in the file
        var platforms = use.Previous is null ? null : use.Service.Current!.TaskTemplate!.Placement?.Platforms;
        ApiException? failure = null;
        if (use.Previous is not null && Mode is Changed or Never)
            use.Container.Image = use.Previous;
        else if (Mode != Never && ImageLookups.RunsContainers(changes.State) && MayResolve(use, name))
            try
            {
                var auth = RegistryCredentials.HeaderFor(use.Tag, use.Service.RegistryAuth ?? "");
                var found = await lookups.ResolveAsync(changes.Manager, use.Tag, auth, ct);
                use.Container.Image = name.PinnedTo(found.Digest);
                if (!found.Platforms.IsEmpty)
                    platforms = [.. found.Platforms.Select(one =>
                        new PlatformDto { Os = one.Os, Architecture = one.NodeArchitecture }).Distinct()];
            }
            catch (ApiException e) when (e.Status != StatusCodes.Status503ServiceUnavailable)
            {
                failure = e;
            }
        var task = use.Service.Desired.TaskTemplate!;
        if (platforms is { Count: > 0 } && ReferenceEquals(use.Container, task.ContainerSpec))
            (task.Placement ??= new()).Platforms ??= platforms; // those in the file take precedence
        return failure;
    }

    /// <summary>A preloaded image has no registry digest to match, so such a policy pins only pushed tags.</summary>
    private bool MayResolve(Use use, ImageName name) =>
        use.Options?.GetValueOrDefault(ServiceOptions.Pull.Label) is null or Always
        || ImageCatalog.Resolve(changes.State, name) is not null;

    private static bool IsFromRegistry(string? image) =>
        ImageName.TryParse(image, out var name) && name.Digest.Length > 0 && !PushedReference.IsPushed(image!);

    /// <returns>a warning</returns>
    private static string KeepOrUnpin(Use use, ApiException error)
    {
        var hint = LoginHint(use, error) is { } text ? $"\n  {text}" : "";
        if (use.Previous is { } pushed && PushedReference.IsPushed(pushed))
        {
            use.Container.Image = pushed;
            return $"{use.Tag} keeps its previous digest: {error.Message}{hint}";
        }
        return $"{use.Tag} is not pinned to a digest: {error.Message.TrimEnd('.')}. Each node resolves the tag itself, "
            + "so tasks may run different versions of the image."
            + (use.Previous is null ? "" : " A newer image with this tag replaces no task: use service update --force.")
            + hint;
    }

    private static string? LoginHint(Use use, ApiException error) =>
        error.Status is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden
        && use.Service.RegistryAuth is null && ImageName.TryParse(use.Tag, out var name)
            ? $"The registry may require credentials: run swarmnet login {name.Registry}, then use --with-registry-auth"
            : null;

    private void WarnOfTags()
    {
        var buildable = changes.Document.BuildableImages ?? [];
        var built = buildable.Select(image => ImageName.NamesOf(image)[^1]).ToHashSet();
        var images = changes.Services.Select(change => change.Desired.TaskTemplate!.ContainerSpec!.Image ?? "")
            .Distinct();
        foreach (var image in images)
        {
            var tag = image.Split('@')[0];
            // A tag that was pushed to the nodes shadows the same tag in the registry that it names.
            if (PushedReference.IsPushed(image) && !built.Contains(ImageName.NamesOf(tag)[^1])
                && ImageName.TryParse(tag, out var name)
                && tag.StartsWith($"{name.Registry}/", StringComparison.Ordinal))
                changes.Warnings.Add($"{tag} is the image that was pushed to the nodes. To take it from its registry, "
                    + $"run swarmnet image untag {tag}, and deploy again");
            // Docker Compose builds an image that it cannot pull. Otherwise the client warns of each build section.
            if (changes.IsCompose && Mode != Never && !ImageName.IsImmutable(image) && buildable.Contains(image))
                changes.Warnings.Add($"{image} has a build section. If the nodes lack it, add --build");
        }
    }

    /// <summary>One container's image.</summary>
    /// <param name="Options">the labels that hold its pull policy</param>
    /// <param name="Stored">the image that the container has now</param>
    private sealed record Use(
        ServiceChange Service, ContainerSpecDto Container, IReadOnlyDictionary<string, string>? Options, string? Stored)
    {
        /// <summary>As the document has it.</summary>
        public string Tag { get; } = Container.Image ?? "";

        /// <summary>The stored image, if it has the same tag.</summary>
        public string? Previous => Stored?.Split('@')[0] == Tag ? Stored : null;
    }
}
