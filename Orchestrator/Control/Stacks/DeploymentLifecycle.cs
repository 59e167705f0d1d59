using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>
/// The state machine of a <see cref="Deployment"/>, which is one deploy or rollback of a stack. Pure.
/// A deployment is Running until its services are ready, then Pruning while it deletes the objects that the stack no
/// longer defines, and then Succeeded. It may instead end as Failed, or as Superseded by a newer one.
/// As in Helm, each deployment is stored in a revision, which is a snapshot of the stack's objects. An external
/// revision records drift: changes by other commands, such as <c>service update</c>.
/// </summary>
/// <remarks>Redeploying the same objects reuses their revision. <c>State</c> describes only the latest attempt.
/// <c>WasReady</c> and <c>HasSucceeded</c> stay true once any attempt has succeeded, and <c>HasFailed</c> then stays
/// false. Every state parameter is scoped to the stack's namespace.</remarks>
public static class DeploymentLifecycle
{
    /// <summary>Polling detects changes that trigger no reconciliation, such as the end of a restore.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>Whether an active deployment waits for the service to become ready.</summary>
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

    /// <summary>Records drift in an external revision, or deletes the history of a removed stack.</summary>
    public static ImmutableArray<Change> RecordChanges(ReconcileContext context, string stack)
    {
        var (state, objects) = (context.State, new StackObjects(context.State, stack));
        var history = new StackRevisions(state, stack);
        // "swarmnet apply" keeps no history. While a revision is unfinished, a client is still sending its changes.
        if (stack == StackLabels.Applied || history.Unfinished is not null)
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
        var next = WithExternalRevision(context, history).ConvertAll(revision =>
            revision.Deployment?.State == DeploymentState.Running
                ? ApplyStatus(revision, DeploymentProgress.Of(context, revision))
                : revision);
        return [.. history.Store(next)]; // the changes that replace the stored history
    }

    /// <summary>Simulates <see cref="SyncHistory"/>, because the history that the leader stores can lag.</summary>
    public static StateSnapshot WithSyncedHistory(ReconcileContext context, string stack)
    {
        var state = context.State;
        if (state.Format < Formats.Version05 || new StackRevisions(state, stack).Unfinished is not null)
            return state;
        return StateStore.After(state, new() { Changes = SyncHistory(context, stack) }, out _)!.In(state.Scope!);
    }

    /// <summary>Adds an already applied deployment or rollback to the history, and supersedes the active deployments
    /// that conflict with it. Call <see cref="SyncHistory"/> first.</summary>
    /// <param name="incoming">the new revision with its deployment, but without its number and objects</param>
    public static (ulong Number, ImmutableArray<Change> Changes) Start(ReconcileContext context, StackRevision incoming)
    {
        var history = new StackRevisions(context.State, incoming.Stack);
        var requested = incoming.Deployment!;
        incoming = history.Record(incoming with { Number = StackRevisions.NumberAfter(history.All) }); // adds objects
        var earlier = history.All.ToList();
        if (history.Newest is { } newest && IsRedeployment(newest, incoming, context.State))
        {
            earlier.RemoveAt(earlier.Count - 1); // the merged revision replaces the newest
            incoming = MergeIntoNewest(newest, incoming);
            if (IsRedundant(context, newest, incoming))
                return (newest.Number, []);
        }
        if (incoming.Deployment!.Services.IsEmpty) // no service to wait for
            incoming = ApplyStatus(incoming, RolloutStatus.Ready);
        earlier = earlier.ConvertAll(old => ConflictsWith(old, requested) ? Superseded(old, incoming.Number) : old);
        return (incoming.Number, [.. history.Store([.. earlier, incoming])]);
    }

    /// <summary>Adds a deployment that waits for the services that changed since the last success.</summary>
    public static StackRevision WithDeployment(
        StackRevision current, IEnumerable<StackRevision> earlier, DateTimeOffset now)
    {
        var lastGood = (earlier.LastOrDefault(item => item.HasSucceeded)?.Services ?? [])
            .ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        var changed = current.Services.Select(item => item.Spec)
            .Where(spec => !lastGood.TryGetValue(spec.Name, out var old) || !StackObjects.AreSame(old, spec));
        var deployment = new Deployment { StartedAt = now, Services = [.. changed.Select(spec => spec.Name)] };
        return current with { Deployment = deployment };
    }

    private static bool ConflictsWith(StackRevision revision, Deployment deployment) =>
        revision.Deployment is { IsActive: true } earlier
        && (!earlier.Removals.IsEmpty || earlier.Services.Intersect(deployment.Services).Any());

    private static Decision NextStep(ReconcileContext context, StackRevisions history, StackRevision revision)
    {
        var deployment = revision.Deployment!;
        // Do not prune if a client that deploys step by step has added a revision, which may need the objects.
        if (!deployment.Removals.IsEmpty
            && history.All.FirstOrDefault(item => item.Number > revision.Number && !item.IsExternal) is { } newer)
            return Updated(Superseded(revision, newer.Number));
        if (deployment.State == DeploymentState.Pruning)
            return new(Pruning.Next(context, revision), null);
        var status = DeploymentProgress.Of(context, revision);
        // Replaced: another command changed or removed a service. Once that drift has a revision, it takes over.
        if (status.Stage == RolloutStage.Replaced && history.Newest != revision && !history.HasExternalChanges)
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

    /// <summary>Whether the incoming revision only redeploys the newest one: both have the same objects, and the
    /// incoming one does not wait for a service that the newest one prunes.</summary>
    private static bool IsRedeployment(StackRevision newest, StackRevision incoming, StateSnapshot state)
    {
        if (newest.Deployment is not { IsActive: true } ongoing)
            return StackRevisions.HaveSameObjects(newest, incoming);
        var pruned = ongoing.Removals.Select(removal => state.Services.GetValueOrDefault(removal.Key)?.Spec.Name);
        if (incoming.Deployment!.Services.Intersect(pruned).Any())
            return false;
        var incomingAfterPruning = new StackObjects(state, incoming.Stack)
            .RecordIn(incoming, omitted: ongoing.Removals.Union(incoming.Deployment.Removals));
        return StackRevisions.HaveSameObjects(newest, incomingAfterPruning);
    }

    /// <summary>Gives the newest revision the incoming deployment, which inherits any unfinished work.</summary>
    private static StackRevision MergeIntoNewest(StackRevision newest, StackRevision incoming)
    {
        var deployment = incoming.Deployment! with { WasReady = newest.HasSucceeded };
        if (newest.Deployment is { IsActive: true } ongoing)
            deployment = deployment with
            {
                StartedAt = ongoing.StartedAt,
                Services = [.. ongoing.Services.Union(deployment.Services)],
                Removals = [.. ongoing.Removals.Union(deployment.Removals)],
            };
        var names = newest.Services.Select(item => item.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return newest with
        {
            HasFailed = false, Deployment = deployment, BuiltImages = incoming.BuiltImages,
            Services = incoming.Services.RemoveAll(item => !names.Contains(item.Spec.Name)),
        };
    }

    /// <summary>Whether storing the redeployment would not change the outcome that is already recorded.</summary>
    private static bool IsRedundant(ReconcileContext context, StackRevision newest, StackRevision merged)
    {
        if (newest.Deployment is { State: DeploymentState.Succeeded, Warnings.IsEmpty: true })
            return merged.Deployment!.Removals.IsEmpty && newest.BuiltImages.SequenceEqual(merged.BuiltImages)
                && DeploymentProgress.Of(context, merged).Stage == RolloutStage.Ready;
        // Otherwise, only a merge that changed nothing is redundant.
        return Canonical.Same(newest with { Services = [] }, merged with { Services = [] })
            && newest.Services.Select(WithoutSpec).SequenceEqual(merged.Services.Select(WithoutSpec));
    }

    private static (ulong, string, string?) WithoutSpec(RecordedService service) =>
        (service.Revision, service.RegistryAuth, service.RolledBackImage);

    /// <summary>Returns the finished revisions, plus an external revision if the stack has drifted. It replaces the
    /// previous external revision if that one is still rolling out the same task templates.</summary>
    private static List<StackRevision> WithExternalRevision(ReconcileContext context, StackRevisions history)
    {
        var revisions = history.WithCurrentState(context.Now); // appends a revision for any unrecorded changes
        if (revisions is not [.., { Meta.Version: 0, IsExternal: true } drift]) // version 0: not stored yet
            return revisions;
        revisions.RemoveAt(revisions.Count - 1);
        var last = revisions.LastOrDefault();
        drift = drift with { Author = AuthorOf(context.State, last, drift) };
        if (last is { IsExternal: true, Deployment.State: DeploymentState.Running } && KeepsTaskTemplates(drift, last))
        {
            revisions.RemoveAt(revisions.Count - 1);
            drift = drift with { Number = last.Number, Meta = last.Meta };
        }
        return [.. revisions, WithDeployment(drift with { HasFailed = false }, revisions, context.Now)];
    }

    /// <summary>Every service that the last deployment waits for still has the same task template.</summary>
    private static bool KeepsTaskTemplates(StackRevision drift, StackRevision last)
    {
        var specs = drift.Services.ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        return last.Services.IntersectBy(last.Deployment!.Services, old => old.Spec.Name).All(old =>
            specs.TryGetValue(old.Spec.Name, out var spec) && TemplateIdentity.AreSameVersion(old.Spec, spec));
    }

    /// <summary>The author of the latest service change since the last revision; empty if unknown.</summary>
    private static string AuthorOf(StateSnapshot state, StackRevision? last, StackRevision drift)
    {
        var known = (last?.Services ?? []).Select(item => (item.Spec.Name, item.Revision));
        return drift.Services.ExceptBy(known, item => (item.Spec.Name, item.Revision))
            .Select(item => state.Revision(state.ServiceNamed(item.Spec.Name)!.Id, item.Revision))
            .MaxBy(revision => revision?.Meta.CreatedAt)?.Author ?? "";
    }
}
