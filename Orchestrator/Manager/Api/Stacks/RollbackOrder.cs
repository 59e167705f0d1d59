using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Rolls a stack back to a revision: validates all changes in a dry run, and finds a valid order.</summary>
internal static class RollbackOrder
{
    /// <summary>Nothing is stored.</summary>
    /// <exception cref="ApiException">lists all rejected changes</exception>
    public static async Task<StackRollbackDto> PlanAsync(
        ManagerContext manager, StackRevision revision, CancellationToken ct) =>
        (await OrderAsync(manager, new DryRunCluster(manager), revision, ct)).Plan;

    /// <summary>Stores the rollback as a deployment.</summary>
    /// <param name="find">finds the revision to roll back to, in the state of the stack's namespace</param>
    /// <inheritdoc cref="PlanAsync"/>
    public static async Task<StackRollbackDto> SubmitAsync(
        ManagerContext manager, string stack, Func<StateSnapshot, StackRevision> find, BuiltTagLookup? tags,
        CancellationToken ct)
    {
        for (var attempt = 0; attempt < Proposals.DefaultAttempts; attempt++)
        {
            var commit = new DeploymentCommit(manager, stack, [manager.Namespace]) { Tags = tags };
            // The writes run on a private copy of the state. TryStoreAsync then commits them as one transaction.
            var target = find(commit.DryRun.Manager.State);
            var (plan, changes, writes, warnings, orderSearch) = await OrderAsync(manager, commit.DryRun, target, ct);
            var revision = new StackRevision { Stack = stack, RollbackTo = target.Number };
            revision = DeploymentMapper.WithUploads(revision, plan.UploadServices());
            var servicesByNamespace = plan.Services.ToLookup(_ => manager.Namespace); // a rollback has one namespace
            if (!await commit.TryStoreAsync(orderSearch, writes, servicesByNamespace, revision, ct))
                continue;
            foreach (var index in commit.Deferred) // removals that the leader performs after the rollout
                changes[index].Deferred = true;
            manager.Audit?.Parts.AddRange(plan.Changes.Select(change => AuditPartOf(manager, stack, change)));
            return plan with
            {
                Warnings = [.. warnings.Values.SelectMany(item => item).Union(commit.Warnings)],
                OneShots = OneShotMapper.ToDtos(commit.OneShotVerdicts),
                Deployment = commit.Revisions.TryGetValue(manager.Namespace, out var number) ? number : null,
            };
        }
        throw DeploymentCommit.TooManyConflicts(stack);
    }

    private static AuditPart AuditPartOf(ManagerContext manager, string stack, StackChangeDto change)
    {
        var request = $"POST /swarmnet/v1/stacks/{stack}/rollback";
        return change.Action == StackChangeDto.Remove
            ? new(PermissionToRemove(change), manager.Caller.Namespace, change.Name, request)
            : new(new(Verb.Rollback, "service"), manager.Caller.Namespace,
                $"{change.Name} ({change.Kind} of stack {stack})", request);
    }

    private static async Task<OrderedPlan> OrderAsync(
        ManagerContext manager, DryRunCluster cluster, StackRevision revision, CancellationToken ct)
    {
        var state = cluster.Manager.State;
        var plan = new RollbackPlan(state, revision).Build();
        var specs = revision.Services.ToDictionary(service => service.Spec.Name, service => service.Spec);
        var early = EarlyRemovals(state, plan, specs);
        var changes = plan.Changes.OrderByDescending(early.Contains).ToList();
        var indexes = changes.Index().ToLookup(item => (item.Item.Kind, item.Item.Name), item => item.Index);
        var warnings = new Dictionary<int, IReadOnlyList<string>>();
        var writes = changes.Select(WriteOf).Select(write => write with { Namespace = manager.Namespace }).ToList();
        // A service may take over the HTTP routes of a pruned service, except in a mere preview of the rollback.
        var orderSearch = new WriteOrder(cluster, writes) { MayTakeOverRoutes = cluster.Manager.IsSubmission };
        if (await orderSearch.FindAsync(ct) is not { } order)
            throw Reject(manager, revision, changes, orderSearch);
        var planInExecutionOrder = plan with { Changes = [.. order.Select(index => changes[index])] };
        return new(planInExecutionOrder, changes, writes, warnings, orderSearch);

        DeploymentWrite WriteOf(StackChangeDto change, int index)
        {
            if (change.Action == StackChangeDto.Remove)
                return new(change.Name, dryRun => RemoveAsync(dryRun, change, ct))
                {
                    Phase = early.Contains(change) ? DeploymentPhases.Change : DeploymentPhases.Prune,
                    RemovedKind = change.Kind,
                };
            return new(change.Name, async dryRun =>
                warnings[index] = await new RestoreWrites(dryRun, revision).RestoreAsync(change.Kind, change.Name, ct))
            {
                After = IsRestoredService(change) ? Prerequisites(specs[change.Name], index, indexes) : [],
            };
        }
    }

    /// <summary>Removals normally run last. A service is removed first if a restored service starts writing to its
    /// volumes or host paths, so that the data never has two writers.</summary>
    private static List<StackChangeDto> EarlyRemovals(
        StateSnapshot state, StackRollbackDto plan, Dictionary<string, ServiceSpec> specs)
    {
        var restored = plan.Changes.Where(IsRestoredService)
            .Select(change => (state.ServiceNamed(change.Name)?.Spec, specs[change.Name]));
        var newWriters = new WriterHandover<ServiceSpec>(restored, Pruning.WritableSourcesOf);
        return plan.Changes.Where(change => change is { Kind: StackChangeDto.Service, Action: StackChangeDto.Remove }
            && newWriters.Replaces(state.ServiceNamed(change.Name)?.Spec)).ToList();
    }

    /// <summary>The indexes of the changes that must precede this service's. Otherwise it would get a newer secret or
    /// config than the revision has, or a job's previous run would satisfy its dependency on that job.</summary>
    /// <remarks>Only earlier changes count, because <see cref="WriteOrder"/> tries the writes in index order.</remarks>
    private static int[] Prerequisites(ServiceSpec spec, int index, ILookup<(string Kind, string Name), int> indexes) =>
    [
        .. ServiceOptions.DependsOn.Of(spec).Where(after => after.Condition == StartCondition.Completed)
            .Select(job => (StackChangeDto.Service, job.Service))
            .Concat(spec.Template.AllSecrets().Select(file => (StackChangeDto.Secret, file.Name)))
            .Concat(spec.Template.AllConfigs().Select(file => (StackChangeDto.Config, file.Name)))
            .SelectMany(key => indexes[key]).Where(other => other < index),
    ];

    private static ApiException Reject(
        ManagerContext manager, StackRevision revision, List<StackChangeDto> changes, WriteOrder orderSearch)
    {
        var first = orderSearch.Rejections.Values.First();
        if (first.Status == StatusCodes.Status403Forbidden)
            manager.Audit?.Deny($"{revision.Stack} (stack)");
        var reasons = orderSearch.Rejections.Select(pair => $"\n  {changes[pair.Key].Name}: {pair.Value.Message}");
        return new ApiException(
            first.Status,
            $"the rollback to revision {revision.Number} is refused, so nothing was changed:{string.Concat(reasons)}",
            first.Code);
    }

    private static bool IsRestoredService(StackChangeDto change) =>
        change is { Kind: StackChangeDto.Service, Action: not StackChangeDto.Remove };

    private static Permission PermissionToRemove(StackChangeDto change) =>
        new(Verb.Delete, change.Kind == StackChangeDto.BackupPolicy ? BackupEndpoints.Kind : change.Kind);

    private static Task<IReadOnlyList<string>> RemoveAsync(
        ManagerContext manager, StackChangeDto change, CancellationToken ct)
    {
        manager.Require(PermissionToRemove(change), $"the rollback removes {change.Name}");
        if (change.Kind == StackChangeDto.BackupPolicy)
            return manager.CommitAsync(state => new BackupWrites(manager, state, change.Name).RemovePolicy(), ct);
        return change.Kind == StackChangeDto.Service
            ? ServiceWrites.RemoveAsync(manager, change.Name, ct)
            : manager.CommitAsync(
                state => [Change.Delete(Lookups.Find(state, StoredKinds.ServiceNames, change.Name))], ct);
    }

    /// <param name="Plan">lists the changes in execution order</param>
    /// <param name="Writes"><c>Writes[i]</c> performs <c>Changes[i]</c>, and stores its warnings under the key i. The
    /// search may run a write several times, and leaves these lists in their order.</param>
    private sealed record OrderedPlan(
        StackRollbackDto Plan, List<StackChangeDto> Changes, List<DeploymentWrite> Writes,
        Dictionary<int, IReadOnlyList<string>> Warnings, WriteOrder OrderSearch);
}
