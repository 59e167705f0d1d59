using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>
/// The state machine of a <see cref="Deployment"/>, which is one deploy or rollback of a stack. Pure.
/// A deployment is Running until its services are ready, then Pruning while it deletes the objects that the stack no
/// longer defines, and then Succeeded. It may instead end as Failed, or as Superseded by a newer one.
/// As in Helm, each deployment is stored in a revision. A revision is open while a client is still sending its changes.
/// An external revision records drift: changes by other commands, such as <c>service update</c>.
/// </summary>
/// <remarks>Every state parameter is scoped to the stack's namespace.</remarks>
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
        return [.. history.Store(next)];
    }

    /// <summary>Simulates <see cref="SyncHistory"/>, because the history that the leader stores can lag.</summary>
    public static StateSnapshot WithSyncedHistory(ReconcileContext context, string stack)
    {
        var state = context.State;
        if (state.Format < Formats.Version05 || new StackRevisions(state, stack).Unfinished is not null)
            return state;
        return StateStore.After(state, new() { Changes = SyncHistory(context, stack) }, out _)!.In(state.Scope!);
    }

    /// <summary>Records an already applied deployment or rollback. Call <see cref="SyncHistory"/> first.</summary>
    /// <param name="request">the new revision with its deployment, but without its number and objects</param>
    public static (ulong Number, ImmutableArray<Change> Changes) Start(ReconcileContext context, StackRevision request)
    {
        var state = context.State;
        var history = new StackRevisions(state, request.Stack);
        var deployment = request.Deployment!;
        var started = history.Record(request with { Number = StackRevisions.NumberAfter(history.All) });
        var next = history.All.ToList();
        if (history.Newest is { } newest && IsRedeployment(newest, started, state))
        {
            next.RemoveAt(next.Count - 1); // the merged revision replaces the newest
            started = MergeIntoNewest(newest, started);
            if (IsRedundant(context, newest, started))
                return (newest.Number, []);
        }
        if (started.Deployment!.Services.IsEmpty) // no service to wait for
            started = ApplyStatus(started, RolloutStatus.Ready);
        next = next.ConvertAll(old => ConflictsWith(old, deployment) ? Superseded(old, started.Number) : old);
        return (started.Number, [.. history.Store([.. next, started])]);
    }

    /// <summary>Adds a deployment that waits for the services that changed since the last success.</summary>
    public static StackRevision WithDeployment(
        StackRevision current, IEnumerable<StackRevision> earlier, DateTimeOffset now)
    {
        var lastGood = (earlier.LastOrDefault(item => item.HasSucceeded)?.Services ?? [])
            .ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        var changed = current.Services.Select(item => item.Spec)
            .Where(spec => !lastGood.TryGetValue(spec.Name, out var old) || !StackObjects.AreSame(old, spec));
        return current with
        {
            Deployment = new() { StartedAt = now, Services = [.. changed.Select(spec => spec.Name)] },
        };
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
        // Another command changed or removed a service. The revision that records this supersedes the deployment.
        if (status.Stage == RolloutStage.Replaced && history.Newest != revision && !history.HasExternalChanges)
            return Updated(Superseded(revision, history.Newest!.Number));
        var next = ApplyStatus(revision, status);
        return ReferenceEquals(next, revision)
            ? new(Pruning.RemoveBlocking(context, revision), status.RequeueAt)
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

    /// <summary>Whether the new revision only redeploys the newest one: both have the same objects, and the new one
    /// does not wait for a service that the newest one prunes.</summary>
    private static bool IsRedeployment(StackRevision newest, StackRevision started, StateSnapshot state)
    {
        var current = started;
        if (newest.Deployment is { IsActive: true } active)
        {
            var pruned = active.Removals.Select(removal => state.Services.GetValueOrDefault(removal.Key)?.Spec.Name);
            if (started.Deployment!.Services.Intersect(pruned).Any())
                return false;
            current = new StackObjects(state, started.Stack)
                .RecordIn(started, active.Removals.Union(started.Deployment.Removals));
        }
        return StackRevisions.HaveSameObjects(newest, current);
    }

    private static StackRevision MergeIntoNewest(StackRevision newest, StackRevision started)
    {
        var deployment = started.Deployment! with { WasReady = newest.HasSucceeded };
        if (newest.Deployment is { IsActive: true } active)
            deployment = deployment with
            {
                StartedAt = active.StartedAt,
                Services = [.. active.Services.Union(deployment.Services)],
                Removals = [.. active.Removals.Union(deployment.Removals)],
            };
        var names = newest.Services.Select(item => item.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return newest with
        {
            HasFailed = false, Deployment = deployment, BuiltImages = started.BuiltImages,
            Services = started.Services.RemoveAll(item => !names.Contains(item.Spec.Name)),
        };
    }

    /// <summary>Whether storing the redeployment would not change the outcome that is already recorded.</summary>
    private static bool IsRedundant(ReconcileContext context, StackRevision newest, StackRevision repeated)
    {
        if (newest.Deployment is { State: DeploymentState.Succeeded, Warnings.IsEmpty: true })
            return repeated.Deployment!.Removals.IsEmpty && newest.BuiltImages.SequenceEqual(repeated.BuiltImages)
                && DeploymentProgress.Of(context, repeated).Stage == RolloutStage.Ready;
        // Otherwise, only a merge that changed nothing is redundant.
        return Canonical.Same(newest with { Services = [] }, repeated with { Services = [] })
            && newest.Services.Select(WithoutSpec).SequenceEqual(repeated.Services.Select(WithoutSpec));
    }

    private static (ulong, string, string?) WithoutSpec(RecordedService service) =>
        (service.Revision, service.RegistryAuth, service.RolledBackImage);

    /// <summary>Returns the closed revisions, plus an external revision if the stack has drifted. It replaces the
    /// previous external revision if that one is still Running and its services have the same versions.</summary>
    private static List<StackRevision> WithExternalRevision(ReconcileContext context, StackRevisions history)
    {
        var next = history.WithCurrentState(context.Now);
        if (next is not [.., { Meta.Version: 0, IsExternal: true } current]) // version 0: not stored yet
            return next;
        next.RemoveAt(next.Count - 1);
        var last = next.LastOrDefault();
        current = current with { Author = AuthorOf(context.State, last, current) };
        if (last is { IsExternal: true, Deployment.State: DeploymentState.Running } && HasSameVersions(current, last))
        {
            next.RemoveAt(next.Count - 1);
            current = current with { Number = last.Number, Meta = last.Meta };
        }
        return [.. next, WithDeployment(current with { HasFailed = false }, next, context.Now)];
    }

    /// <summary>Every service that the last deployment waits for still has the same version.</summary>
    private static bool HasSameVersions(StackRevision current, StackRevision last)
    {
        var specs = current.Services.ToDictionary(item => item.Spec.Name, item => item.Spec, StringComparer.Ordinal);
        return last.Services.IntersectBy(last.Deployment!.Services, old => old.Spec.Name).All(old =>
            specs.TryGetValue(old.Spec.Name, out var spec) && TemplateIdentity.AreSameVersion(old.Spec, spec));
    }

    /// <summary>The author of the latest service change since the last revision; empty if unknown.</summary>
    private static string AuthorOf(StateSnapshot state, StackRevision? last, StackRevision current)
    {
        var known = (last?.Services ?? []).Select(item => (item.Spec.Name, item.Revision));
        return current.Services.ExceptBy(known, item => (item.Spec.Name, item.Revision))
            .Select(item => state.Revision(state.ServiceNamed(item.Spec.Name)!.Id, item.Revision))
            .MaxBy(revision => revision?.Meta.CreatedAt)?.Author ?? "";
    }
}
