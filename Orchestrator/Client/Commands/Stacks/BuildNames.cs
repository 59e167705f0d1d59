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
/// <remarks>The plain name is the one in the Compose file. A service without <c>image</c> has the generated name
/// <c>STACK_SERVICE:latest</c>.</remarks>
internal sealed class BuildNames(
    Invocation cli, StackPlan plan, IdentityDto caller, IEnumerable<ServiceDto> deployedServices)
{
    private readonly HashSet<string> _deployedRepositories =
        [.. deployedServices.SelectMany(service => ImagesOf(service.Spec)).Select(PrivateImages.RepositoryOf)];

    private readonly HashSet<string> _generatedNames =
        new(plan.Services.Select(service => $"{service.Spec.Name}:latest"), StringComparer.OrdinalIgnoreCase);

    /// <returns>the private names, keyed by the plain ones</returns>
    public static async Task<Dictionary<string, string>> ChooseAsync(
        Invocation cli, StackPlan plan, CancellationToken ct)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        var builtNow = plan.Services.Select(service => service.Build?.Image).OfType<string>().ToHashSet();
        var privateTags = await PrivateTagsAsync(cli, ct);
        if (builtNow.Count == 0 && privateTags.Count == 0)
            return names;
        var caller = await OptionalCall.TryAsync(
            () => cli.Api.GetIdentityAsync(null, null, null, ct), PathClient.IsUnsupported);
        if (caller is null) // versions before 0.3 have no namespaces
            return names;

        var rules = new BuildNames(cli, plan, caller, await cli.Api.ListStackServicesAsync(plan.Name, ct));
        foreach (var image in plan.Services.SelectMany(service => ImagesOf(service.Spec)).Distinct())
        {
            var privateName = PrivateImages.NameOf(caller.Namespace, image);
            // An image is private if this deployment builds it privately, or if it takes an earlier private build.
            var isPrivate = builtNow.Contains(image)
                ? rules.StackRunsAnyTagOf(privateName) || rules.CallerBuildsPrivately(image)
                : privateTags.Contains(privateName) && await rules.UsesEarlierBuildAsync(image, privateName, ct);
            if (isPrivate)
                names[image] = privateName;
        }
        return names;
    }

    /// <summary>A deployer always builds privately. An administrator builds privately only outside the default
    /// namespace, and only an image with a generated name. An administrator's other builds keep their plain names,
    /// because scripts and other stacks refer to them.</summary>
    private bool CallerBuildsPrivately(string image)
    {
        if (!caller.Permissions.Contains("create built-image"))
            return false;
        var isDeployer = !caller.Permissions.Contains("create image"); // an administrator has both permissions
        return isDeployer || (HasGeneratedName(image) && caller.Namespace != TargetNamespaces.Default);
    }

    /// <summary>Chooses between the earlier private build and the plain name, which a registry supplies.</summary>
    private async Task<bool> UsesEarlierBuildAsync(string image, string privateName, CancellationToken ct)
    {
        if (!EarlierBuildBelongsToStack(image, privateName))
            return false;
        // No registry has an image with a generated name, or with a name that is already private in the file.
        if (HasGeneratedName(image) || NameAndTag(image) == privateName)
            return true;
        if (ImageFlags.IsAlwaysStated(cli) && await IsInRegistryAsync(image, ct)) // an explicit --resolve-image always
            return false;
        if (!SkipsBuildOf(image))
            cli.Error.WriteLine($"Warning: {image} is the image that a deployment built. To take the tag from its "
                + $"registry, add {ImageFlags.Resolve} {ImageFlags.Always}");
        return true;
    }

    /// <summary>Another stack's build must not stand in for an image that this one takes from a registry.</summary>
    private bool EarlierBuildBelongsToStack(string image, string privateName)
    {
        if (StackRunsAnyTagOf(privateName))
            return true;
        if (!SkipsBuildOf(image) || StackRunsAnyTagOf(image))
            return false;
        // In the default namespace, an administrator's builds have plain names, so the private one is not among them.
        return caller.Namespace != TargetNamespaces.Default || CallerBuildsPrivately(image);
    }

    private bool StackRunsAnyTagOf(string image) => _deployedRepositories.Contains(PrivateImages.RepositoryOf(image));

    /// <summary>The Compose file has a build section for the image, but this deployment does not build it.</summary>
    private bool SkipsBuildOf(string image) => plan.BuildableImages.Contains(image);

    private async Task<bool> IsInRegistryAsync(string image, CancellationToken ct)
    {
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

    private bool HasGeneratedName(string image) => _generatedNames.Contains(NameAndTag(image));

    /// <summary><c>web</c> becomes <c>web:latest</c>. An image with a digest becomes <c>name@digest</c>.</summary>
    public static string NameAndTag(string image) => ImageName.NamesOf(image)[^1];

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
}
