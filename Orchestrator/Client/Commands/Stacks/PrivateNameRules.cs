using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Decides whether a stack uses an image under its plain name, which is the one in the Compose file, or under
/// the name that is private to the caller's namespace. Every <c>image</c> parameter is a plain name. Pure.</summary>
internal sealed class PrivateNameRules(StackPlan plan, IdentityDto caller, IEnumerable<string> deployedImages)
{
    private readonly HashSet<string> _deployedRepositories = [.. deployedImages.Select(PrivateImages.RepositoryOf)];

    /// <summary>A service without <c>image</c> gets the generated name <c>STACK_SERVICE:latest</c>.</summary>
    private readonly HashSet<string> _generatedNames =
        new(plan.Services.Select(service => $"{service.Spec.Name}:latest"), StringComparer.OrdinalIgnoreCase);

    public string PrivateNameOf(string image) => PrivateImages.NameOf(caller.Namespace, image);

    /// <summary>For an image that this deployment builds. A stack that runs it privately keeps doing so.</summary>
    public bool IsNewBuildPrivate(string image) => StackRuns(PrivateNameOf(image)) || CallerBuildsPrivately(image);

    /// <summary>For an image that this deployment does not build, but of which the namespace has a private build. That
    /// build may be another stack's, and must not replace an image that this stack takes from a registry.</summary>
    public bool MayUseEarlierBuild(string image)
    {
        if (StackRuns(PrivateNameOf(image))) // the stack already runs a private build
            return true;
        var hasBuildSection = plan.BuildableImages.Contains(image);
        if (!hasBuildSection || StackRuns(image)) // the stack gets the image under its plain name
            return false;
        // The stack does not run the image yet, and its file asks for a build. The private build serves as that, except
        // for an administrator in the default namespace, whose own builds there have plain names.
        return caller.Namespace != TargetNamespaces.Default || CallerBuildsPrivately(image);
    }

    /// <summary>No registry has an image whose name is generated, or is already private in the Compose file.</summary>
    public bool ExistsOnlyAsBuild(string image) =>
        HasGeneratedName(image) || BuildNames.NameAndTag(image) == PrivateNameOf(image);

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

    /// <summary>Ignores the tag: a stack that runs <c>web:1</c> also counts as running <c>web:2</c>.</summary>
    private bool StackRuns(string name) => _deployedRepositories.Contains(PrivateImages.RepositoryOf(name));

    private bool HasGeneratedName(string image) => _generatedNames.Contains(BuildNames.NameAndTag(image));
}
