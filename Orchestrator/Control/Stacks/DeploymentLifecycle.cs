namespace Orchestrator.Control.Stacks;

/// <summary>The state machine of a <see cref="Deployment"/>, which is one deploy or rollback of a stack. A deployment
/// is Running until its services are ready, then Pruning while it deletes the objects that the stack no longer defines,
/// and then Succeeded. It may instead end as Failed, or as Superseded. Running and Pruning count as active.</summary>
/// <remarks>As in Helm, a stack's history is a list of revisions. Each holds a snapshot of the stack's objects, and the
/// deployment that rolls them out. An external revision records changes made outside a deployment, as by
/// <c>service update</c>. Pure: the methods return the writes to commit. States are scoped to one namespace.</remarks>
public static class DeploymentLifecycle
{
    /// <summary>Polling detects changes that trigger no reconciliation, such as the end of a restore.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>Whether an active deployment waits for the service to become ready.</summary>
    public static bool IsAwaited(StateSnapshot state, Service service) => StackObjects.StackOf(service) is { } stack
        && new StackRevisions(state.In(service.Namespace), stack).Active
            .Any(revision => revision.Deployment!.Services.Contains(service.Spec.Name));

    /// <summary>Adds an already applied deployment or rollback to the history, and supersedes the active deployments
    /// that conflict with it. Call <see cref="StackHistorySync.Sync"/> first.</summary>
    /// <param name="incoming">the new revision with its deployment, but without its number and objects</param>
    /// <param name="changesRuns">see <see cref="OneShotPlan.ChangesRuns"/></param>
    public static (ulong Number, ImmutableArray<Change> Changes) Start(
        ReconcileContext context, StackRevision incoming, bool changesRuns = false)
    {
        var history = new StackRevisions(context.State, incoming.Stack);
        var snapshot = history.Snapshot(incoming with { Number = StackRevisions.NumberAfter(history.All) });
        if (history.Newest is not { } newest || !Redeployments.IsRedeployment(newest, snapshot, context.State))
            return Append(history.All, snapshot);
        // A new run has an outcome of its own, and so has the rollback that abandons it.
        if (changesRuns && (newest.HasSucceeded || newest.IsExternal || incoming.RollbackTo is not null))
            return Append(history.All, snapshot);
        // A revision's success does not vouch for the failed services of another deployment.
        if (newest.HasSucceeded && CoversMore(incoming, newest) && !new RollbackTargets(history.All).IsSafe(newest))
            return Append(history.All, snapshot);
        // Deploying the same objects again replaces the newest revision instead of adding one.
        var redeployed = Redeployments.MergeIntoNewest(newest, snapshot);
        if (Redeployments.ChangesNothing(context, newest, redeployed))
            return (newest.Number, []);
        // The outcome of single services must not replace that of the others.
        if (newest.Deployment is { IsActive: false } && CoversMore(newest, incoming))
            return Append(history.All, snapshot);
        var (number, changes) = Append(history.All.SkipLast(1), redeployed);
        // A concurrent deployment has not seen this one, and writes only a revision that it supersedes. For any other
        // service, only the service's version shows that deployment.
        var services = new StackObjects(context.State, incoming.Stack).Services
            .ExceptBy(newest.Deployment is { IsActive: true } active ? active.Services : [], one => one.Spec.Name);
        return (number, changes.AddRange(services.Select(Change.Precondition)));

        (ulong, ImmutableArray<Change>) Append(IEnumerable<StackRevision> earlier, StackRevision added)
        {
            if (added.Deployment!.Services.IsEmpty) // no service to wait for
                added = ApplyStatus(added, RolloutStatus.Ready);
            var kept = earlier.Select(old => ConflictsWith(old, incoming) ? Superseded(old, added.Number) : old);
            // The leader may meanwhile prune an object that this deployment keeps without writing it.
            var pruned = history.Active.SelectMany(old => Pruning.PendingRemovals(context.State, old));
            ImmutableArray<Change> writes =
                [.. pruned.Select(Change.Precondition), .. history.ChangesToStore([.. kept, added])];
            // A concurrent redeployment may make the newest revision active again, which must then be superseded.
            if (history.Newest is { } last && !writes.Any(change => change.Key == last.Key))
                writes = writes.Add(Change.Precondition(last));
            return (added.Number, writes);
        }
    }

    /// <summary>Adds a deployment that waits for the services that changed since the last success.</summary>
    public static StackRevision WithDeployment(
        StackRevision current, IReadOnlyList<StackRevision> earlier, DateTimeOffset now)
    {
        var lastGood = (earlier.LastOrDefault(item => item.HasSucceeded)?.Services ?? [])
            .ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        var changed = current.Services.Select(item => item.Spec)
            .Where(spec => !lastGood.TryGetValue(spec.Name, out var old) || !StackObjects.AreSame(old, spec));
        var deployment = new Deployment { StartedAt = now, Services = [.. changed.Select(spec => spec.Name)] };
        return current with { Deployment = deployment };
    }

    /// <summary>Advances the stack's oldest active deployment that can make progress.</summary>
    public static Decision Advance(ReconcileContext context, string stack)
    {
        var history = new StackRevisions(context.State, stack);
        DateTimeOffset? requeueAt = null;
        foreach (var revision in history.Active)
        {
            var decision = NextStep(context, history, revision);
            if (!decision.Changes.IsEmpty)
                return decision;
            DateTimeOffset? pollAt = revision.IsExternal ? null : context.Now + PollInterval;
            requeueAt = new[] { requeueAt, decision.RequeueAt, pollAt }.Min();
        }
        return new([], requeueAt);
    }

    private static bool CoversMore(StackRevision revision, StackRevision other) =>
        revision.Deployment!.Services.Except(other.Deployment?.Services ?? revision.Deployment.Services).Any();

    /// <summary>Two deployments conflict if they share a service. One that has objects left to prune conflicts with any
    /// later deployment, which may need those objects.</summary>
    private static bool ConflictsWith(StackRevision revision, StackRevision incoming) =>
        revision.Deployment is { IsActive: true } earlier
        && (!earlier.Removals.IsEmpty || earlier.Services.Intersect(incoming.Deployment!.Services).Any());

    private static Decision NextStep(ReconcileContext context, StackRevisions history, StackRevision revision)
    {
        var deployment = revision.Deployment!;
        // A client that deploys step by step adds its revision without calling Start, so that conflict is found here.
        var newer = history.All.FirstOrDefault(item => item.Number > revision.Number && !item.IsExternal);
        if (newer is not null && !deployment.Removals.IsEmpty)
            return Updated(Superseded(revision, newer.Number));
        if (deployment.State == DeploymentState.Running)
            return NextStepWhileRunning(context, history, revision);
        var removals = Pruning.Next(context, revision);
        return removals.IsEmpty ? Decision.Nothing : new(removals, context.Now); // not every removal triggers a watch
    }

    private static Decision NextStepWhileRunning(
        ReconcileContext context, StackRevisions history, StackRevision revision)
    {
        var status = DeploymentProgress.Of(context, revision);
        if (status.Stage is RolloutStage.Ready or RolloutStage.Failed)
            return Updated(ApplyStatus(revision, status));
        // Another command has replaced a service. The revision that records that change supersedes this one.
        if (status.Stage == RolloutStage.Replaced && history.Newest != revision && !history.HasExternalChanges)
            return Updated(Superseded(revision, history.Newest!.Number));
        return new(Pruning.RemoveBlocking(context, revision), status.RequeueAt); // prunes early if new tasks do not fit
    }

    private static Decision Updated(StackRevision revision) => new([Change.Update(revision)], null);

    internal static StackRevision ApplyStatus(StackRevision revision, RolloutStatus status)
    {
        var deployment = revision.Deployment!;
        var afterReady = deployment.Removals.IsEmpty ? DeploymentState.Succeeded : DeploymentState.Pruning;
        return status.Stage switch
        {
            RolloutStage.Ready =>
                revision with { Deployment = deployment with { State = afterReady, WasReady = true } },
            RolloutStage.Failed => revision with
            {
                HasFailed = !deployment.WasReady, // a failed redeployment does not undo an earlier success
                Deployment = deployment with
                {
                    State = DeploymentState.Failed, Message = status.Reason, Hint = status.Hint,
                },
            },
            _ => revision,
        };
    }

    private static StackRevision Superseded(StackRevision revision, ulong successor) => revision with
    {
        Deployment = revision.Deployment! with { State = DeploymentState.Superseded, Successor = successor },
    };
}
