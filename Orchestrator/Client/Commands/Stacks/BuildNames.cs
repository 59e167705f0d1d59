using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Chooses between two names for each image of a stack. The plain name is the one in the Compose file, such as
/// <c>shop/web:2</c>. The private name, such as <c>swarmnet-ns_blue_shop__web:2</c>, belongs to a build that was pushed
/// to the cluster's nodes for the namespace <c>blue</c>. Other namespaces can neither run nor replace it.</summary>
internal static class BuildNames
{
    /// <returns>the private names, keyed by the plain ones; an image that keeps its plain name is omitted</returns>
    public static async Task<Dictionary<string, string>> ChooseAsync(
        Invocation cli, StackPlan plan, CancellationToken ct)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        var builtNow = plan.Services.Select(service => service.Build?.Image).OfType<string>().ToHashSet();
        var earlierBuilds = await EarlierBuildsAsync(cli, ct);
        if (builtNow.Count == 0 && earlierBuilds.Count == 0)
            return names;
        var caller = await cli.Api.GetIdentityAsync(null, null, null, ct);
        var deployed = await cli.Api.ListStackServicesAsync(plan.Name, ct);
        var rules = new PrivateNameRules(plan, caller, deployed.SelectMany(service => ImagesOf(service.Spec)));
        foreach (var image in plan.Services.SelectMany(service => ImagesOf(service.Spec)).Distinct())
        {
            var privateName = rules.PrivateNameOf(image);
            var isPrivate = builtNow.Contains(image)
                ? rules.IsNewBuildPrivate(image)
                : earlierBuilds.Contains(privateName) && await UsesEarlierBuildAsync(cli, plan, rules, image, ct);
            if (isPrivate)
                names[image] = privateName;
        }
        return names;
    }

    /// <summary>For an image that is not built now. An earlier build that the stack may use hides a registry's image of
    /// the same name, unless the user has typed <c>--resolve-image always</c> and the registry has the image.</summary>
    private static async Task<bool> UsesEarlierBuildAsync(
        Invocation cli, StackPlan plan, PrivateNameRules rules, string image, CancellationToken ct)
    {
        if (!rules.MayUseEarlierBuild(image))
            return false;
        if (rules.ExistsOnlyAsBuild(image))
            return true;
        if (ImageFlags.IsAlwaysStated(cli) && await IsInRegistryAsync(cli, image, ct))
            return false;
        if (!plan.BuildableImages.Contains(image)) // without a build section, the file does not show that it is a build
            cli.Error.WriteLine($"Warning: {image} is the image that a deployment built. To take the tag from its "
                + $"registry, add {ImageFlags.Resolve} {ImageFlags.Always}");
        return true;
    }

    private static async Task<bool> IsInRegistryAsync(Invocation cli, string image, CancellationToken ct)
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

    /// <summary><c>web</c> becomes <c>web:latest</c>. An image with a digest becomes <c>name@digest</c>.</summary>
    public static string NameAndTag(string image) => ImageName.NamesOf(image)[^1];

    private static IEnumerable<string> ImagesOf(ServiceSpecDto spec) =>
        spec.TaskTemplate.Containers().Select(container => container.Image).OfType<string>();

    /// <summary>The latest version of each pushed tag; none if the caller may not list them.</summary>
    public static async Task<List<PushedImageDto>> ListTaggedAsync(Invocation cli, CancellationToken ct)
    {
        var images = await OptionalCall.TryAsync(
            () => cli.Api.ListPushedImagesAsync(ct), e => e.Status is 403 or 404 or 501);
        return [.. (images ?? []).Where(image => image.TaggedAt is not null)];
    }

    /// <summary>The private names, with their tags, of the builds that the cluster already has.</summary>
    private static async Task<HashSet<string>> EarlierBuildsAsync(Invocation cli, CancellationToken ct) =>
    [
        .. (await ListTaggedAsync(cli, ct)).Select(image => image.Name)
            .Where(name => PrivateImages.OwnerOf(name) is not null),
    ];
}
