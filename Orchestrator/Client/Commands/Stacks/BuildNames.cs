using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Decides which built images get a private name, which other namespaces can neither run nor replace. In the
/// namespace <c>blue</c>, <c>shop/web:2</c> becomes <c>swarmnet-ns_blue_shop__web:2</c>. Built images are pushed to the
/// cluster's nodes, not to a registry.</summary>
internal static class BuildNames
{
    /// <returns>the private name of each such image, keyed by the image's name in the Compose file</returns>
    public static async Task<Dictionary<string, string>> ChooseAsync(
        Invocation cli, StackPlan plan, CancellationToken ct)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        var builtNow = plan.Services.Select(service => service.Build?.Image).OfType<string>().ToHashSet();
        var pushedTags = await PrivateTagsAsync(cli, ct);
        if ((builtNow.Count == 0 && pushedTags.Count == 0) || await IdentityAsync(cli, ct) is not { } caller)
            return names;
        var stored = await cli.Api.ListServicesAsync(StackNames.FilterJson(plan.Name), withStatus: false, ct);
        var deployedRepos = stored.SelectMany(service => ImagesOf(service.Spec)).Select(PrivateImages.RepositoryOf)
            .ToHashSet();
        var defaultNames = plan.Services.Select(service => $"{service.Spec.Name}:latest")
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var image in plan.Services.SelectMany(service => ImagesOf(service.Spec)).Distinct())
        {
            var privateName = PrivateImages.NameOf(caller.Namespace, image);
            var isAvailable = builtNow.Contains(image) || pushedTags.Contains(privateName);
            if (!isAvailable || !(IsDeployed(privateName) || BecomesPrivate(image))) // a deployed private name is kept
                continue;
            var mayBeInRegistry = !builtNow.Contains(image) && !defaultNames.Contains(ImageName.NamesOf(image)[^1])
                && privateName != ImageName.NamesOf(image)[^1];
            if (mayBeInRegistry && await TakesFromRegistryAsync(cli, image, ct))
                continue;
            if (mayBeInRegistry && !plan.BuildableImages.Contains(image))
                cli.Error.WriteLine($"Warning: {image} is the image that a deployment built. To take the tag from its "
                    + $"registry, add {ImageFlags.Resolve} {ImageFlags.Always}");
            names[image] = privateName;
        }
        return names;

        bool IsDeployed(string image) => deployedRepos.Contains(PrivateImages.RepositoryOf(image));

        bool BecomesPrivate(string image)
        {
            var nameAndTag = ImageName.NamesOf(image)[^1];
            var buildsPrivately = BuildsPrivately(caller, hasDefaultName: defaultNames.Contains(nameAndTag));
            if (builtNow.Contains(image))
                return buildsPrivately;
            // An earlier push may be another stack's build. Use it only if the Compose file has a build section for the
            // image, and the stack does not run the original name. In the default namespace, only a deployer uses it.
            var mayUseEarlierPush = buildsPrivately || caller.Namespace != TargetNamespaces.Default;
            return mayUseEarlierPush && plan.BuildableImages.Contains(image) && !IsDeployed(image);
        }
    }

    private static async Task<bool> TakesFromRegistryAsync(Invocation cli, string image, CancellationToken ct)
    {
        if (!ImageFlags.IsAlwaysStated(cli))
            return false;
        var auth = cli.IsOn(ImageFlags.WithAuth) ? await ImagePinning.CredentialsAsync(cli, image, ct) : null;
        try
        {
            await cli.Api.ResolveImageAsync(image, auth, ct);
            return true;
        }
        catch (CliException e) when (e.Status is not null)
        {
            cli.Error.WriteLine($"Warning: {image} stays the image that a deployment built: {e.Message}");
            return false;
        }
    }

    /// <summary>A deployer always builds privately. An administrator builds privately only outside the default
    /// namespace, and only an image with the default name (<c>STACK_SERVICE:latest</c>). An administrator's other
    /// builds keep their original names, because scripts and other stacks refer to them.</summary>
    private static bool BuildsPrivately(IdentityDto caller, bool hasDefaultName)
    {
        if (!caller.Permissions.Contains("create built-image"))
            return false;
        var isDeployer = !caller.Permissions.Contains("create image"); // an administrator has both permissions
        return isDeployer || (hasDefaultName && caller.Namespace != TargetNamespaces.Default);
    }

    private static IEnumerable<string> ImagesOf(ServiceSpecDto spec) =>
        spec.TaskTemplate.Containers().Select(container => container.Image).OfType<string>();

    private static async Task<HashSet<string>> PrivateTagsAsync(Invocation cli, CancellationToken ct)
    {
        // Versions before 0.3 have no pushed images.
        var images = await OptionalCall.TryAsync(
            () => cli.Api.ListPushedImagesAsync(ct), e => PathClient.IsUnsupported(e) || e.Status is 403 or 404 or 501);
        return (images ?? []).Where(image => image.TaggedAt is not null)
            .Select(image => image.Name).Where(name => PrivateImages.OwnerOf(name) is not null).ToHashSet();
    }

    /// <returns>null before version 0.3, which has no namespaces</returns>
    private static Task<IdentityDto?> IdentityAsync(Invocation cli, CancellationToken ct) =>
        OptionalCall.TryAsync(() => cli.Api.GetIdentityAsync(null, null, null, ct), PathClient.IsUnsupported);
}
