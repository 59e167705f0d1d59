using System.CommandLine;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Credentials;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Resolves the image tags of a stack's services to digests, like <c>docker stack deploy</c>.</summary>
internal static class StackImages
{
    public static IEnumerable<Option> Flags(string defaultValue = ImageFlags.Always)
    {
        var resolve = Flag.Text(
            ImageFlags.Resolve, "Resolve image tags to digests, so that all tasks run the same image: "
                + $"always, changed (only images changed in the file), never (default {defaultValue})", "when");
        resolve.DefaultValueFactory = _ => defaultValue;
        return [resolve, ImageFlags.WithAuthFlag()];
    }

    public static async Task<ServiceChange> ResolveAsync(Invocation cli, ServiceChange change, CancellationToken ct)
    {
        var current = change.Current?.Spec.TaskTemplate;
        var login = cli.IsOn(ImageFlags.WithAuth) ? await CredentialsAsync(cli, change.Desired, ct) : default;
        if (login.Auth == RegistryCredentials.None && current is not null)
            login.Auth = null; // keep the stored credentials, which may still work
        var resolveMode = cli.Choice(ImageFlags.Resolve, ImageFlags.Always, ImageFlags.Changed, ImageFlags.Never);
        var keepsDigest = !await PinAsync(cli, change.Desired, current, resolveMode, login, ct);
        foreach (var container in change.Desired.TaskTemplate?.Pod?.Containers ?? []) // sidecars and init containers
        {
            var old = current?.Pod?.Containers?.FirstOrDefault(item => item.Name == container.Name);
            var oldTask = old is null ? null : PodImages.AsService(old).TaskTemplate;
            keepsDigest |= !await PinAsync(cli, PodImages.AsService(container), oldTask, resolveMode, login, ct);
        }
        return change with { RegistryAuth = login.Auth, KeepsDigest = keepsDigest };
    }

    /// <summary>A tag that was pushed to the nodes, such as by a build, shadows the same tag in the registry.</summary>
    public static void WarnOfHiddenTags(Invocation cli, StackPlan plan, StackChanges changes)
    {
        var pushed = changes.Services.Select(change => change.Desired.Container().Image ?? "")
            .Where(PushedReference.IsPushed).Select(ImagePinning.StripDigest).Distinct();
        var built = plan.BuildableImages.Select(BuildNames.NameAndTag).ToHashSet();
        foreach (var image in pushed.Where(image => !built.Contains(BuildNames.NameAndTag(image))))
            if (image.StartsWith($"{ImagePinning.RegistryOf(image)}/", StringComparison.Ordinal)) // names a registry
                cli.Error.WriteLine($"Warning: {image} is the image that was pushed to the nodes. To take it from its "
                    + $"registry, run swarmnet image untag {image}, and deploy again");
    }

    /// <summary>Docker Compose builds an image that it cannot pull. With Swarm mode's semantics, the planner warns of
    /// every <c>build</c> section.</summary>
    public static void AdviseBuilds(Invocation cli, StackPlan plan, StackChanges changes)
    {
        if (plan.Semantics != Semantics.Compose || cli.Text(ImageFlags.Resolve) == ImageFlags.Never)
            return;
        var unresolved = changes.Services.Where(change => change.NeedsApply)
            .Select(change => change.Desired.Container().Image ?? "")
            .Where(image => !ImageName.IsImmutable(image) && plan.BuildableImages.Contains(image));
        foreach (var image in unresolved.Distinct())
            cli.Error.WriteLine(
                $"Warning: {image} has a build section. If the nodes lack it, add {StackBuild.FlagName}");
    }

    /// <summary>Pins one image. An unchanged tag keeps its stored digest and platforms unless it is resolved.</summary>
    /// <returns>false if the registry lookup failed, and the stored digest was kept</returns>
    private static async Task<bool> PinAsync(
        Invocation cli, ServiceSpecDto spec, TaskSpecDto? stored, string? resolveMode,
        (string? Registry, string? Auth) login, CancellationToken ct)
    {
        var (image, old) = (spec.Container().Image, stored?.ContainerSpec?.Image);
        if (!ImageName.TryParse(image, out var name) || name.Digest.Length > 0)
            return true; // a program that runs without a container, or pinned in the file
        var declared = spec.TaskTemplate?.Placement?.Platforms;
        var auth = name.Registry == login.Registry ? login.Auth : null;
        var isSameTag = old is not null && ImagePinning.StripDigest(old) == ImagePinning.StripDigest(image);
        if (isSameTag && stored?.Placement?.Platforms is { Count: > 0 } platforms)
            spec.Placement().Platforms = platforms;
        var hasSucceeded = true;
        if (isSameTag && resolveMode is ImageFlags.Changed or ImageFlags.Never)
            spec.Container().Image = old;
        else if (resolveMode != ImageFlags.Never && await ImagePinning.CanResolveAsync(cli, spec, ct))
            hasSucceeded = await ImagePinning.PinAsync(
                cli, spec, isExplicit: !isSameTag, auth, isSameTag ? old : null, ct);
        if (declared is not null) // platforms in the file override the stored and the resolved ones
            spec.Placement().Platforms = declared;
        return hasSucceeded;
    }

    /// <summary>A service stores one credential: that of its first image whose registry has one.</summary>
    private static async Task<(string? Registry, string? Auth)> CredentialsAsync(
        Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        var registries = spec.TaskTemplate.Containers().Select(container => ImagePinning.RegistryOf(container.Image))
            .OfType<string>().Distinct().ToList();
        var found = new List<(string Registry, string Auth)>();
        foreach (var registry in registries.Count > 1 ? registries : []) // a single registry needs no search
            if (await new CredentialStore(cli.Context).FindAsync(registry, ct) is { } credentials)
                found.Add((registry, credentials.ToHeader()));
        if (found.Count > 1)
            cli.Error.WriteLine($"Warning: service {spec.Name} gets the credentials for {found[0].Registry} only, not "
                + $"those for {found[1].Registry}: a service stores the credentials of one registry");
        var image = spec.Container().Image;
        if (found.Count > 0)
            return found[0];
        return (ImagePinning.RegistryOf(image), await ImagePinning.CredentialsAsync(cli, image, ct));
    }
}
