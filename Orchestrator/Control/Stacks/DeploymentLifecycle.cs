using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;

namespace Orchestrator.Control.Stacks;

/// <summary>The state machine of a <see cref="Deployment"/>, which is one deploy or rollback of a stack. A deployment
/// is Running until its services are ready, then Pruning while it deletes the objects that the stack no longer defines,
/// and then Succeeded. It may instead end as Failed, or as Superseded. Running and Pruning count as active.</summary>
/// <remarks>As in Helm, a stack's history is a list of revisions. Each holds a snapshot of the stack's objects, and the
/// deployment that rolls them out. External changes are those made outside a deployment, as by <c>service update</c>.
/// They are recorded in an external revision. A revision that was ready once never counts as failed.
/// Pure: the methods return the writes to commit. Every state parameter is scoped to the stack's namespace.</remarks>
public static class DeploymentLifecycle
{
    /// <summary>Polling detects changes that trigger no reconciliation, such as the end of a restore.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    public static bool IsAwaited(StateSnapshot state, Service service) => StackObjects.StackOf(service) is { } stack
        && new StackRevisions(state.In(service.Namespace), stack).Active
            .Any(revision => revision.Deployment!.Services.Contains(service.Spec.Name));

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

    /// <summary>Records external changes in a revision, or deletes the history of a removed stack.</summary>
    public static ImmutableArray<Change> RecordChanges(ReconcileContext context, string stack)
    {
        var (state, objects) = (context.State, new StackObjects(context.State, stack));
        var history = new StackRevisions(state, stack);
        if (stack == StackLabels.Applied || IsClientStillSending(history)) // "swarmnet apply" keeps no history
            return [];
        if (objects.Services.FirstOrDefault() is not { } anyService)
            return objects.All.Any() ? [] : [.. StackRetention.Delete(state, stack, history.All)];
        if (!history.HasExternalChanges)
            return [];
        // The precondition fails if the stack is being removed, which must not get a new history.
        return [Change.Precondition(anyService), .. history.Store(WithExternalRevision(context, history))];
    }

    /// <summary>Brings the history up to date, before a deployment or rollback changes the stack.</summary>
    public static ImmutableArray<Change> SyncHistory(ReconcileContext context, string stack)
    {
        var history = new StackRevisions(context.State, stack);
        var synced = WithExternalRevision(context, history).ConvertAll(revision =>
            revision.Deployment?.State == DeploymentState.Running
                ? ApplyStatus(revision, DeploymentProgress.Of(context, revision))
                : revision);
        return [.. history.Store(synced)]; // the writes that turn the stored history into this list
    }

    /// <summary>Simulates <see cref="SyncHistory"/>, because the history that the leader stores can lag.</summary>
    public static StateSnapshot WithSyncedHistory(ReconcileContext context, string stack)
    {
        var state = context.State;
        if (state.Format < Formats.Version05 || IsClientStillSending(new StackRevisions(state, stack)))
            return state;
        return StateStore.After(state, new() { Changes = SyncHistory(context, stack) }, out _)!.In(state.Scope!);
    }

    /// <summary>Adds an already applied deployment or rollback to the history, and supersedes the active deployments
    /// that conflict with it. Call <see cref="SyncHistory"/> first.</summary>
    /// <param name="incoming">the new revision with its deployment, but without its number and objects</param>
    public static (ulong Number, ImmutableArray<Change> Changes) Start(ReconcileContext context, StackRevision incoming)
    {
        var history = new StackRevisions(context.State, incoming.Stack);
        // Record only fills in the stack's current objects. The writes come from Store.
        var snapshot = history.Record(incoming with { Number = StackRevisions.NumberAfter(history.All) });
        if (history.Newest is not { } newest || !Redeployments.IsRedeployment(newest, snapshot, context.State))
            return Append(history.All, snapshot);
        // A redeployment replaces the newest revision instead of adding one.
        var redeployed = Redeployments.MergeIntoNewest(newest, snapshot);
        if (Redeployments.ChangesNothing(context, newest, redeployed))
            return (newest.Number, []);
        return Append(history.All.SkipLast(1), redeployed);

        (ulong, ImmutableArray<Change>) Append(IEnumerable<StackRevision> earlier, StackRevision added)
        {
            if (added.Deployment!.Services.IsEmpty) // no service to wait for
                added = ApplyStatus(added, RolloutStatus.Ready);
            var kept = earlier.Select(old => ConflictsWith(old, incoming) ? Superseded(old, added.Number) : old);
            return (added.Number, [.. history.Store([.. kept, added])]);
        }
    }

    /// <summary>Adds a deployment that waits for the services that changed since the last success.</summary>
    public static StackRevision WithDeployment(
        StackRevision current, IReadOnlyList<StackRevision> earlier, DateTimeOffset now)
    {
        var lastGood = (earlier.LastOrDefault(item => item.HasSucceeded)?.Services ?? [])
            .ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        var target = earlier.FirstOrDefault(item => item.Number == current.RollbackTo);
        var changed = current.Services.Select(item => item.Spec).Where(spec => !WasSkipped(spec))
            .Where(spec => !lastGood.TryGetValue(spec.Name, out var old) || !StackObjects.AreSame(old, spec));
        var deployment = new Deployment { StartedAt = now, Services = [.. changed.Select(spec => spec.Name)] };
        return current with { Deployment = deployment };

        // A rollback leaves a migration as it is, even a failed one.
        bool WasSkipped(ServiceSpec spec) => target is not null && OneShots.RunsToCompletion(spec)
            && !target.Services.Any(old => StackObjects.AreSame(old.Spec, spec));
    }

    /// <summary>Some clients send changes one by one. Their revision gets no deployment until the last one.</summary>
    private static bool IsClientStillSending(StackRevisions history) => history.Unfinished is not null;

    private static bool ConflictsWith(StackRevision revision, StackRevision incoming) =>
        revision.Deployment is { IsActive: true } earlier
        && (!earlier.Removals.IsEmpty || earlier.Services.Intersect(incoming.Deployment!.Services).Any());

    private static Decision NextStep(ReconcileContext context, StackRevisions history, StackRevision revision)
    {
        var deployment = revision.Deployment!;
        // Do not prune if a client that deploys step by step has added a revision, which may need the objects.
        if (!deployment.Removals.IsEmpty
            && history.All.FirstOrDefault(item => item.Number > revision.Number && !item.IsExternal) is { } newer)
            return Updated(Superseded(revision, newer.Number));
        if (deployment.State == DeploymentState.Pruning)
            return Pruning.Next(context, revision) is { IsEmpty: false } removals
                ? new(removals, context.Now) // not every removal triggers a watch
                : new([], null);
        var status = DeploymentProgress.Of(context, revision);
        var wasChangedExternally = status.Stage == RolloutStage.Replaced;
        // The external revision supersedes this one, but only once it has recorded all external changes.
        if (wasChangedExternally && history.Newest != revision && !history.HasExternalChanges)
            return Updated(Superseded(revision, history.Newest!.Number));
        var next = ApplyStatus(revision, status);
        return ReferenceEquals(next, revision)
            ? new(Pruning.RemoveBlocking(context, revision), status.RequeueAt) // prunes early if new tasks do not fit
            : Updated(next);

        static Decision Updated(StackRevision next) => new([Change.Update(next)], null);
    }

    private static StackRevision ApplyStatus(StackRevision revision, RolloutStatus status)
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
                Deployment = deployment with { State = DeploymentState.Failed, Message = status.Reason },
            },
            _ => revision,
        };
    }

    private static StackRevision Superseded(StackRevision revision, ulong successor) => revision with
    {
        Deployment = revision.Deployment! with { State = DeploymentState.Superseded, Successor = successor },
    };

    /// <summary>Returns the history, with a new external revision at its end if there are external changes. It
    /// replaces the previous external one if the latter is still rolling out the same task templates.</summary>
    private static List<StackRevision> WithExternalRevision(ReconcileContext context, StackRevisions history)
    {
        var revisions = history.WithCurrentState(context.Now); // appends a revision for any unrecorded changes
        if (revisions is not [.., { Meta.Version: 0, IsExternal: true } added]) // version 0: not stored yet
            return revisions;
        revisions.RemoveAt(revisions.Count - 1);
        var last = revisions.LastOrDefault();
        added = added with { Author = AuthorOf(context.State, last, added) };
        if (last is { IsExternal: true, Deployment.State: DeploymentState.Running } && KeepsTaskTemplates(added, last))
        {
            revisions.RemoveAt(revisions.Count - 1);
            added = added with { Number = last.Number, Meta = last.Meta };
        }
        return [.. revisions, WithDeployment(added with { HasFailed = false }, revisions, context.Now)];
    }

    /// <summary>Every service that the last deployment waits for still has the same task template.</summary>
    private static bool KeepsTaskTemplates(StackRevision added, StackRevision last)
    {
        var specs = added.Services.ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        return last.Services.IntersectBy(last.Deployment!.Services, old => old.Spec.Name).All(old =>
            specs.TryGetValue(old.Spec.Name, out var spec) && TemplateIdentity.AreSameVersion(old.Spec, spec));
    }

    /// <summary>The author of the latest service change since the last revision; empty if unknown.</summary>
    private static string AuthorOf(StateSnapshot state, StackRevision? last, StackRevision added)
    {
        var known = (last?.Services ?? []).Select(item => (item.Spec.Name, item.Revision));
        return added.Services.ExceptBy(known, item => (item.Spec.Name, item.Revision))
            .Select(item => state.Revision(state.ServiceNamed(item.Spec.Name)!.Id, item.Revision))
            .MaxBy(revision => revision?.Meta.CreatedAt)?.Author ?? "";
    }
}
