using Orchestrator.Control.Services;

namespace Orchestrator.Control.Stacks;

/// <summary>Keeps a stack's revision history up to date with external changes: those made outside a deployment, as by
/// <c>service update</c>. They are recorded in an external revision, whose <see cref="Deployment"/> only observes the
/// rollout. Pure: the methods return the writes to commit. Each state is scoped to the stack's namespace.</summary>
public static class StackHistorySync
{
    /// <summary>Records external changes in a revision, or deletes the history of a removed stack.</summary>
    public static ImmutableArray<Change> RecordChanges(ReconcileContext context, string stack)
    {
        var (state, objects) = (context.State, new StackObjects(context.State, stack));
        var history = new StackRevisions(state, stack);
        // "swarmnet apply" keeps no history. An unfinished revision stays until the next deployment or rollback.
        if (stack == StackLabels.Applied || history.Unfinished is not null)
            return [];
        if (objects.Services.FirstOrDefault() is not { } anyService)
            return objects.All.Any() ? [] : [.. StackRetention.Delete(state, stack, history.All)];
        if (!history.HasExternalChanges)
            return [];
        // The precondition fails if the stack is being removed, which must not get a new history.
        return [Change.Precondition(anyService), .. history.ChangesToStore(WithExternalRevision(context, history))];
    }

    /// <summary>Records all changes and outcomes so far, before a deployment or rollback changes the stack.</summary>
    public static ImmutableArray<Change> Sync(ReconcileContext context, string stack)
    {
        var history = new StackRevisions(context.State, stack);
        var revisions = history.HasExternalChanges
            ? WithExternalRevision(context, history)
            : WithoutUnfinishedRevision(history, context.Now);
        return [.. history.ChangesToStore(revisions.ConvertAll(WithOutcome))];

        StackRevision WithOutcome(StackRevision revision) => revision.Deployment?.State == DeploymentState.Running
            ? DeploymentLifecycle.ApplyStatus(revision, DeploymentProgress.Of(context, revision))
            : revision;
    }

    /// <summary>The state after a dry run of <see cref="Sync"/>. The history that the leader stores can lag.</summary>
    public static StateSnapshot Simulate(ReconcileContext context, string stack)
    {
        var state = context.State;
        if (new StackRevisions(state, stack).Unfinished is not null)
            return state;
        return StateStore.After(state, new() { Changes = Sync(context, stack) }, out _)!.In(state.Scope!);
    }

    /// <summary>The finished revisions, followed by one for the changes of an interrupted client, if any.</summary>
    private static List<StackRevision> WithoutUnfinishedRevision(StackRevisions history, DateTimeOffset now)
    {
        var finished = history.FinishedWithFailureMarked(now);
        if (history.Unfinished is not { } interrupted || !history.HasUnrecordedChanges())
            return finished;
        var added = history.Snapshot(interrupted);
        // An interrupted deployment always counts as failed. After a rollback, the services decide.
        var hasFailed = interrupted.RollbackTo is null || history.Untracked.HasFailedUpdate(added);
        return [.. finished, hasFailed ? added with { HasFailed = true } : added];
    }

    /// <summary>The history with a new external revision at its end. That replaces the previous external revision if
    /// the latter is still rolling out the same task templates, as after scaling during an update.</summary>
    private static List<StackRevision> WithExternalRevision(ReconcileContext context, StackRevisions history)
    {
        var earlier = history.FinishedWithFailureMarked(context.Now);
        var last = earlier.LastOrDefault();
        var added = history.ExternalSnapshot(context.Now);
        added = added with { Author = AuthorOf(context.State, last, added) };
        var startedAt = context.Now;
        if (last is { IsExternal: true, Deployment.State: DeploymentState.Running } && KeepsTaskTemplates(added, last))
        {
            earlier = earlier[..^1];
            added = added with { Number = last.Number, Meta = last.Meta };
            startedAt = last.Deployment.StartedAt; // the crashes since then still count
        }
        return [.. earlier, DeploymentLifecycle.WithDeployment(added, earlier, startedAt)];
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
