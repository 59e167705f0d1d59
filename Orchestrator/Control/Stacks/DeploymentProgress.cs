using Orchestrator.Control.Gateway;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Computes a running deployment's status: the worst status among its services. Pure.</summary>
public static class DeploymentProgress
{
    /// <param name="context">scoped to the stack's namespace</param>
    public static RolloutStatus Of(ReconcileContext context, StackRevision revision)
    {
        var deployment = revision.Deployment!;
        var names = deployment.Services.ToHashSet(StringComparer.Ordinal);
        var statuses = new List<(string Name, RolloutStatus Status)>();
        // Old services are pruned only after the new tasks have survived the update's monitor period.
        var prunes = deployment.Removals.Any(removal => removal.Table == Table.Services);
        var rollouts = new List<ServiceRollout>();
        foreach (var recorded in revision.Services.Where(item => names.Contains(item.Spec.Name)))
        {
            var service = context.State.ServiceNamed(recorded.Spec.Name);
            if (service is not null && HasDeployedSpec(service, recorded.Spec))
                rollouts.Add(new(context, service, deployment.StartedAt) { IsMonitored = prunes });
            else
                statuses.Add((recorded.Spec.Name, OfSupersededSpec(service)));
        }
        var crashLoops = new CrashLoops(context, rollouts, deployment.StartedAt);
        foreach (var rollout in rollouts)
            statuses.Add((rollout.Service.Spec.Name, OfService(context, rollout, crashLoops)));
        if (statuses.Count == 0)
            return RolloutStatus.Ready;
        // A node reports unapplied files when it starts the task. Other failures are more specific, and come first.
        if (statuses.TrueForAll(item => HasReadyTasks(item.Status) || item.Status.Stage == RolloutStage.AwaitsPromotion)
            && RequiredUploads.FailureOf(context.State, revision, rollouts) is { } failure)
            return failure;
        var areTasksReady = statuses.TrueForAll(item => HasReadyTasks(item.Status));
        // A deployment succeeds only after earlier database migration jobs have ended. An external revision does not
        // wait: it records changes made outside of stack deploy, such as by service update.
        if (areTasksReady && !revision.IsExternal
            && OneShots.EarlierMigration(context.State, revision) is { } migration)
            return new(RolloutStage.Pending, $"waiting for {OneShotWaits.Describe(context.State, migration)}");
        // Within the worst stage, prefer a status that has a reason.
        var (name, worst) = statuses.MaxBy(item => (item.Status.Stage, item.Status.Reason.Length > 0));
        return new(
            worst.Stage, worst.Reason.Length > 0 ? $"service {name}: {worst.Reason}" : "",
            statuses.Min(item => item.Status.RequeueAt))
        {
            Detail = areTasksReady && deployment.Removals.IsEmpty ? worst.Detail : RolloutDetail.None,
        };
    }

    private static bool HasReadyTasks(RolloutStatus status) =>
        status is { Stage: RolloutStage.Ready } or { Detail: RolloutDetail.Monitoring };

    private static bool HasDeployedSpec(Service service, ServiceSpec deployed)
    {
        if (TemplateIdentity.AreSameVersion(service.Spec, deployed))
            return true;
        // A secret that is rotated meanwhile does not supersede the deployment. After a rollback, however, the other
        // version of the secret is the one from before the deployment.
        var isUpdate =
            service.UpdateStatus?.State is UpdateState.Updating or UpdateState.Paused or UpdateState.Completed;
        return isUpdate && FileVersions.AreSameExceptRotations(service.Spec, deployed);
    }

    /// <summary>The service no longer has the deployed spec. If it was rolled back, the deployment fails.</summary>
    private static RolloutStatus OfSupersededSpec(Service? service)
    {
        if (service is null || !Revisions.WasRolledBack(service))
            return new(RolloutStage.Replaced);
        var status = service.UpdateStatus!;
        return new(status.IsInProgress ? RolloutStage.Pending : RolloutStage.Failed, status.Message);
    }

    private static RolloutStatus OfService(ReconcileContext context, ServiceRollout rollout, CrashLoops crashLoops)
    {
        var status = rollout.Decide();
        if (status is { Stage: RolloutStage.Pending, Detail: not RolloutDetail.Monitoring }
            && (crashLoops.StatusOf(rollout) ?? crashLoops.StatusOfUnhealthy(rollout)
                ?? crashLoops.StatusOfSparedStart(rollout) ?? crashLoops.StatusOfUnreachable(rollout)) is { } crashes)
            return crashes with { RequeueAt = status.RequeueAt ?? crashes.RequeueAt };
        // HTTP routes that move here from another service must be cut over before this service counts as ready.
        return status.Stage == RolloutStage.Ready && !rollout.Service.PendingRoutes.IsEmpty
            ? CutoverCompletion.StatusOf(rollout, context.Now)
            : status;
    }
}
