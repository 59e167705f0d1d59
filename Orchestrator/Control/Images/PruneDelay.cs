using Orchestrator.Control.Store;
using Orchestrator.Core.Images;

namespace Orchestrator.Control.Images;

/// <summary>
/// No service needs a pushed image between its push and its first deployment, and no registry can replace it. A prune
/// therefore lets the deployments in progress store their services first, and keeps what arrives meanwhile. Pure.
/// </summary>
public static class PruneDelay
{
    private static readonly TimeSpan DeploymentTime = TimeSpan.FromSeconds(10);

    /// <returns>zero unless the prune would remove a pushed image that has a tag</returns>
    public static TimeSpan Of(StateSnapshot state)
    {
        var kept = ImageCatalog.Needed(state).Concat(ImageCatalog.AwaitingDeployment(state))
            .Select(PushedReference.InEngine).ToHashSet(StringComparer.Ordinal);
        var mayBeDeployed = ImageCatalog.Copies(state).Any(
            copy => copy.Image.TaggedAt > 0 && !kept.Contains(PushedReference.InEngine(copy.Image.Reference)));
        return mayBeDeployed ? DeploymentTime : TimeSpan.Zero;
    }
}
