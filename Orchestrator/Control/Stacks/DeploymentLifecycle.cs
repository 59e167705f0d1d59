using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>The life cycle of a <see cref="Deployment"/>. Pure.</summary>
/// <remarks>Each state is the view of the stack's namespace.</remarks>
internal static class DeploymentLifecycle
{
    /// <summary>For conditions whose change triggers no decision, such as the end of a restore.</summary>
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(5);

    /// <summary>Whether a deployment has yet to see the service become ready.</summary>
    public static bool Await(StateSnapshot state, Service service) => StackObjects.StackOf(service) is { } stack
        && new StackRevisions(state.In(service.Namespace), stack).Active
            .Any(revision => revision.Deployment!.Services.Contains(service.Spec.Name));

    /// <summary>The next step of the stack's oldest deployment that can take one.</summary>
    public static Decision Advance(ReconcileContext context, string stack)
    {
        var history = new StackRevisions(context.State, stack);
        DateTimeOffset? wakeAt = null;
        foreach (var revision in history.Active)
        {
            var decision = Advance(context, history, revision);
            if (!decision.Changes.IsEmpty)
                return decision;
            wakeAt = new[] { wakeAt, decision.WakeAt, revision.IsExternal ? null : context.Now + Poll }.Min();
        }
        return new([], wakeAt);
    }

    /// <summary>Adds a revision if other commands have changed the stack, and deletes the history of a removed one.
    /// </summary>
    public static ImmutableArray<Change> RecordChanges(ReconcileContext context, string stack)
    {
        var (state, objects) = (context.State, new StackObjects(context.State, stack));
        var history = new StackRevisions(state, stack);
        if (stack == StackLabels.Applied || history.Open is not null)
            return [];
        if (objects.Services.FirstOrDefault() is not { } any)
            return objects.All.Any() ? [] : [.. StackRetention.Delete(state, stack, history.All)];
        if (!history.HasExternalChanges)
            return [];
        // A stack that is being removed must not get a new history.
        return [Change.Require(any), .. history.Store(WithPresentState(context, history))];
    }

    /// <summary>Brings the history up to date, before a deployment or rollback changes the stack.</summary>
    public static ImmutableArray<Change> Settle(ReconcileContext context, string stack)
    {
        var history = new StackRevisions(context.State, stack);
        var next = WithPresentState(context, history).ConvertAll(revision =>
            revision.Deployment?.State == DeploymentState.Running
                ? After(revision, DeploymentProgress.Of(context, revision))
                : revision);
        return [.. history.Store(next)];
    }

    /// <summary>The state with <see cref="Settle"/> applied. The leader records other commands with a delay.</summary>
    public static StateSnapshot Settled(ReconcileContext context, string stack)
    {
        var state = context.State;
        if (state.Level < Formats.Version05 || new StackRevisions(state, stack).Open is not null)
            return state;
        return StateStore.After(state, new() { Changes = Settle(context, stack) }, out _)!.In(state.Scope!);
    }

    /// <summary>Records a deployment or rollback whose changes the state has. It must follow <see cref="Settle"/>.
    /// </summary>
    /// <param name="request">with a deployment, and without a number and objects</param>
    public static (ulong Number, ImmutableArray<Change> Changes) Start(ReconcileContext context, StackRevision request)
    {
        var state = context.State;
        var history = new StackRevisions(state, request.Stack);
        var deployment = request.Deployment!;
        var started = history.Record(request with { Number = StackRevisions.NumberAfter(history.All) });
        var next = history.All.ToList();
        if (history.Newest is { } newest && IsRepeatedBy(newest, started, state))
        {
            next.RemoveAt(next.Count - 1);
            started = Repeated(newest, started);
            if (IsRedundant(context, newest, started))
                return (newest.Number, []);
        }
        if (started.Deployment!.Services.IsEmpty)
            started = After(started, RolloutStatus.Ready);
        next = next.ConvertAll(revision => revision.Deployment is { IsActive: true } earlier
            && (!earlier.Removals.IsEmpty || earlier.Services.Intersect(deployment.Services).Any())
                ? Superseded(revision, started.Number)
                : revision);
        return (started.Number, [.. history.Store([.. next, started])]);
    }

    /// <summary>For a state without a submission. Its changes since the last success must become ready.</summary>
    public static StackRevision Tracked(StackRevision present, IEnumerable<StackRevision> earlier, DateTimeOffset now)
    {
        var proven = (earlier.LastOrDefault(one => one.HasSucceeded)?.Services ?? [])
            .ToDictionary(one => one.Spec.Name, one => one.Spec, StringComparer.Ordinal);
        var changed = present.Services.Select(one => one.Spec)
            .Where(spec => !proven.TryGetValue(spec.Name, out var old) || !StackObjects.AreSame(old, spec));
        return present with
        {
            Deployment = new() { StartedAt = now, Services = [.. changed.Select(spec => spec.Name)] },
        };
    }

    private static Decision Advance(ReconcileContext context, StackRevisions history, StackRevision revision)
    {
        var deployment = revision.Deployment!;
        // The version of a client that sends its changes one by one may need the pruned objects.
        if (!deployment.Removals.IsEmpty
            && history.All.FirstOrDefault(one => one.Number > revision.Number && !one.IsExternal) is { } newer)
            return Becomes(Superseded(revision, newer.Number));
        if (deployment.State == DeploymentState.Pruning)
            return new(Pruning.Next(context, revision), null);
        var status = DeploymentProgress.Of(context, revision);
        if (status.Stage == RolloutStage.Replaced && history.Newest != revision && !history.HasExternalChanges)
            return Becomes(Superseded(revision, history.Newest!.Number));
        var next = After(revision, status);
        return ReferenceEquals(next, revision)
            ? new(Pruning.ToUnblock(context, revision), status.WakeAt)
            : Becomes(next);

        static Decision Becomes(StackRevision next) => new([Change.Update(next)], null);
    }

    private static StackRevision After(StackRevision revision, RolloutStatus status)
    {
        var deployment = revision.Deployment!;
        var afterReady = deployment.Removals.IsEmpty ? DeploymentState.Succeeded : DeploymentState.Pruning;
        return status.Stage switch
        {
            RolloutStage.Ready =>
                revision with { Deployment = deployment with { State = afterReady, WasReady = true } },
            RolloutStage.Failed => revision with
            {
                HasFailed = !deployment.WasReady,
                Deployment = deployment with { State = DeploymentState.Failed, Message = status.Reason },
            },
            _ => revision,
        };
    }

    private static StackRevision Superseded(StackRevision revision, ulong successor) => revision with
    {
        Deployment = revision.Deployment! with { State = DeploymentState.Superseded, Successor = successor },
    };

    /// <summary>A submission that wants an object which the newest one prunes has recorded that object.</summary>
    private static bool IsRepeatedBy(StackRevision newest, StackRevision started, StateSnapshot state)
    {
        var present = started;
        if (newest.Deployment is { IsActive: true } active)
        {
            var pruned = active.Removals.Select(removal => state.Services.GetValueOrDefault(removal.Key)?.Spec.Name);
            if (started.Deployment!.Services.Intersect(pruned).Any())
                return false;
            present = new StackObjects(state, started.Stack)
                .RecordIn(started, active.Removals.Union(started.Deployment.Removals));
        }
        return StackRevisions.HaveSameObjects(newest, present);
    }

    private static StackRevision Repeated(StackRevision newest, StackRevision started)
    {
        var deployment = started.Deployment! with { WasReady = newest.HasSucceeded };
        if (newest.Deployment is { IsActive: true } active)
            deployment = deployment with
            {
                StartedAt = active.StartedAt,
                Services = [.. active.Services.Union(deployment.Services)],
                Removals = [.. active.Removals.Union(deployment.Removals)],
            };
        var names = newest.Services.Select(one => one.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return newest with
        {
            HasFailed = false, Deployment = deployment, BuiltImages = started.BuiltImages,
            Services = started.Services.RemoveAll(one => !names.Contains(one.Spec.Name)),
        };
    }

    /// <summary>The stored deployment already has the outcome that the repeated one would get.</summary>
    private static bool IsRedundant(ReconcileContext context, StackRevision newest, StackRevision repeated) =>
        newest.Deployment is { State: DeploymentState.Succeeded, Warnings.IsEmpty: true }
            ? repeated.Deployment!.Removals.IsEmpty && newest.BuiltImages.SequenceEqual(repeated.BuiltImages)
                && DeploymentProgress.Of(context, repeated).Stage == RolloutStage.Ready
            : Canonical.Same(newest with { Services = [] }, repeated with { Services = [] })
                && newest.Services.Select(WithoutSpec).SequenceEqual(repeated.Services.Select(WithoutSpec));

    private static (ulong, string, string?) WithoutSpec(RecordedService service) =>
        (service.Revision, service.RegistryAuth, service.RolledBackImage);

    /// <summary>The closed revisions, and one for the present state if they lack it.</summary>
    private static List<StackRevision> WithPresentState(ReconcileContext context, StackRevisions history)
    {
        var next = history.WithPresentState(context.Now);
        if (next is not [.., { Meta.Version: 0, IsExternal: true } present])
            return next;
        next.RemoveAt(next.Count - 1);
        var last = next.LastOrDefault();
        present = present with { MadeBy = AuthorOf(context.State, last, present) };
        if (last is { IsExternal: true, Deployment.State: DeploymentState.Running } && Extends(present, last))
        {
            next.RemoveAt(next.Count - 1);
            present = present with { Number = last.Number, Meta = last.Meta };
        }
        return [.. next, Tracked(present with { HasFailed = false }, next, context.Now)];
    }

    private static bool Extends(StackRevision present, StackRevision last) => last.Services
        .Where(one => last.Deployment!.Services.Contains(one.Spec.Name)).All(one => present.Services.Any(
            other => other.Spec.Name == one.Spec.Name && TemplateIdentity.AreSameVersion(one.Spec, other.Spec)));

    private static string AuthorOf(StateSnapshot state, StackRevision? last, StackRevision present)
    {
        var known = (last?.Services ?? []).Select(one => (one.Spec.Name, one.Revision));
        return present.Services.ExceptBy(known, one => (one.Spec.Name, one.Revision))
            .Select(one => state.Revision(state.ServiceNamed(one.Spec.Name)!.Id, one.Revision))
            .MaxBy(revision => revision?.Meta.CreatedAt)?.MadeBy ?? "";
    }
}
