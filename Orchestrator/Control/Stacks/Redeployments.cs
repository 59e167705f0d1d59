using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>Deploying an unchanged stack again reuses its newest revision instead of adding one. Pure.</summary>
internal static class Redeployments
{
    /// <summary>Whether the incoming revision only redeploys the newest one: both have the same objects, and the
    /// incoming one does not wait for a service that the newest one prunes.</summary>
    public static bool IsRedeployment(StackRevision newest, StackRevision incoming, StateSnapshot state)
    {
        if (newest.Deployment is not { IsActive: true } ongoing)
            return StackRevisions.HaveSameObjects(newest, incoming);
        var prunedServices = ongoing.Removals
            .Select(removal => state.Services.GetValueOrDefault(removal.Key)?.Spec.Name);
        if (incoming.Deployment!.Services.Intersect(prunedServices).Any())
            return false;
        // The newest revision omits the objects that it is about to prune, so the comparison must omit them too.
        var snapshotAfterPruning = new StackObjects(state, incoming.Stack)
            .RecordIn(incoming, omitted: ongoing.Removals.Union(incoming.Deployment.Removals));
        return StackRevisions.HaveSameObjects(newest, snapshotAfterPruning);
    }

    /// <summary>Gives the newest revision the incoming deployment, which inherits any unfinished work.</summary>
    public static StackRevision MergeIntoNewest(StackRevision newest, StackRevision incoming)
    {
        // The revision stays successful even if this deployment fails.
        var deployment = incoming.Deployment! with { WasReady = newest.HasSucceeded };
        if (newest.Deployment is { IsActive: true } ongoing)
            deployment = deployment with
            {
                StartedAt = ongoing.StartedAt,
                Services = [.. ongoing.Services.Union(deployment.Services)],
                Removals = [.. ongoing.Removals.Union(deployment.Removals)],
            };
        // The incoming snapshot may still have services that the newest revision is pruning.
        var keptNames = newest.Services.Select(item => item.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return newest with
        {
            HasFailed = false, Deployment = deployment, BuiltImages = incoming.BuiltImages,
            CheckedServices = incoming.CheckedServices,
            // Only a whole deployment shows that its files describe these objects better.
            Source = incoming.Source is { IsOutdated: false, Only: [] } whole
                ? whole
                : newest.Source ?? incoming.Source,
            StartedOneShots = [.. newest.StartedOneShots.Union(incoming.StartedOneShots)],
            Services = incoming.Services.RemoveAll(item => !keptNames.Contains(item.Spec.Name)),
        };
    }

    /// <summary>Whether the merged revision need not be stored.</summary>
    public static bool ChangesNothing(ReconcileContext context, StackRevision newest, StackRevision merged)
    {
        // After a success, there must be nothing to prune, no new image, and no service to wait for.
        if (newest.Deployment is { State: DeploymentState.Succeeded, Warnings.IsEmpty: true })
            return merged.Deployment!.Removals.IsEmpty && newest.BuiltImages.SequenceEqual(merged.BuiltImages)
                && newest.CheckedServices.SequenceEqual(merged.CheckedServices)
                && Canonical.Same(newest.Source ?? new(), merged.Source ?? new())
                && DeploymentProgress.Of(context, merged).Stage == RolloutStage.Ready;
        // Otherwise both revisions must be equal. IsRedeployment has already compared the specs of their services.
        return Canonical.Same(newest with { Services = [] }, merged with { Services = [] })
            && newest.Services.Select(FieldsExceptSpec).SequenceEqual(merged.Services.Select(FieldsExceptSpec));
    }

    private static (ulong, string, string?) FieldsExceptSpec(RecordedService service) =>
        (service.Revision, service.RegistryAuth, service.RolledBackImage);
}
