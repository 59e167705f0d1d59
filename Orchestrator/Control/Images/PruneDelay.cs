using Orchestrator.Core.Images;

namespace Orchestrator.Control.Images;

/// <summary>
/// How long <c>image prune</c> waits for deployments in progress to store their services. An image that was pushed
/// directly to the nodes looks unused until its first deployment, and no registry could supply it again. Images that
/// arrive during the wait are kept too. Pure.
/// </summary>
public static class PruneDelay
{
    private static readonly TimeSpan DeploymentTime = TimeSpan.FromSeconds(10);

    /// <returns>zero unless the prune would remove a pushed image that has a tag</returns>
    public static TimeSpan Of(StateSnapshot state)
    {
        var kept = ImageCatalog.NeededImages(state).Concat(ImageCatalog.AwaitingDeployment(state))
            .Select(PushedReference.EngineNameOf).ToHashSet(StringComparer.Ordinal);
        var mayBeDeployed = ImageCatalog.Copies(state).Any(
            copy => copy.Image.TaggedAt > 0 && !kept.Contains(PushedReference.EngineNameOf(copy.Image.Reference)));
        return mayBeDeployed ? DeploymentTime : TimeSpan.Zero;
    }
}
