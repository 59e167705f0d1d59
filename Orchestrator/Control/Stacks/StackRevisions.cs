using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Stacks;

/// <summary>
/// The history of one stack. A command opens a revision before its first change and closes it after its last, so a
/// repeated command continues an interrupted one. Pure; one instance for each decision.
/// </summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class StackRevisions(StateSnapshot state, string stack)
{
    private const int Kept = 10;

    private static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(10);

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<StackRevision> All => field ??=
    [
        .. state.All(StoredKinds.StackRevisions).StartingWith(StackRevision.PrefixOf(state.Scope!, stack))
            .Select(row => row.Value),
    ];

    public StackRevision? Newest => All.Count == 0 ? null : All[^1];

    public StackRevision? Open => Newest is { IsOpen: true } ? Newest : null;

    /// <summary>The default target of a rollback; null if there is none.</summary>
    public ulong? Previous => Open?.RollbackTo ?? All.SkipLast(1).LastOrDefault(one => !one.HasFailed)?.Number;

    /// <summary>Whether other commands have changed the stack since its newest revision.</summary>
    public bool HasExternalChanges => Open is null && Differs(LastClosed, Objects.RecordIn(new() { Stack = stack }));

    private StackRevision? LastClosed => All.LastOrDefault(revision => !revision.IsOpen);

    private StackObjects Objects => new(state, stack);

    public bool HasFailed(StackRevision revision) =>
        revision.HasFailed || (revision.Number == Newest?.Number && HasFailedUpdate(revision));

    /// <summary>Opens a revision, after recording the present state if the history lacks it.</summary>
    /// <param name="request">without a number and objects</param>
    public IEnumerable<Change> Begin(StackRevision request)
    {
        if (Open is not null && Open.RollbackTo == request.RollbackTo)
            return [];
        var next = All.Where(one => !one.IsOpen).Select(one => IsBroken(one) ? AsFailed(one) : one).ToList();
        var present = Objects.RecordIn(Open ?? request with
        {
            Number = NumberAfter(next), IsExternal = true, MadeBy = "", RollbackTo = null, OtherNamespaces = [],
        });
        if (Differs(LastClosed, present))
            next.Add(Open is { RollbackTo: null } || HasFailedUpdate(present) ? AsFailed(present) : present);
        next.Add(request with { Number = NumberAfter(next), IsOpen = true });
        return Store(next);

        bool IsBroken(StackRevision one) =>
            HasFailed(one) || (one.Number == Newest!.Number && HasStuckUpdate(one, request.Meta.CreatedAt));

        static StackRevision AsFailed(StackRevision one) => one.HasFailed ? one : one with { HasFailed = true };
    }

    /// <summary>Records the present state. A command that changed nothing leaves no revision.</summary>
    /// <param name="request">without a number and objects</param>
    public IEnumerable<Change> Finish(StackRevision request)
    {
        // Another command has begun since this rollback.
        if (request.RollbackTo is not null && Open?.RollbackTo != request.RollbackTo)
            return [];
        var next = All.Where(one => !one.IsOpen).ToList();
        var present = Objects.RecordIn(Open ?? request with { Number = NumberAfter(next) });
        if (!HasSameObjects(LastClosed, present, excused: _ => false))
            next.Add(present);
        else if (next.Count > 0 && IsRetry(next[^1]))
            next[^1] = next[^1] with { HasFailed = false, Services = present.Services };
        return Store(next);

        bool IsRetry(StackRevision last) =>
            last.Services.Zip(present.Services).Any(pair => pair.First.Revision != pair.Second.Revision);
    }

    private static ulong NumberAfter(List<StackRevision> all) => all.Count == 0 ? 1 : all[^1].Number + 1;

    /// <summary>Makes these the stored revisions, except for those that expire.</summary>
    private IEnumerable<Change> Store(List<StackRevision> next)
    {
        // However many deployments fail, the last successful one stays.
        ulong?[] needed =
        [
            next.SkipLast(1).LastOrDefault(one => !one.HasFailed)?.Number, next.Find(one => one.IsOpen)?.RollbackTo,
        ];
        var expired = next.Where(one => !one.IsOpen).SkipLast(Kept).Where(one => !needed.Contains(one.Number));
        var kept = next.ExceptBy(expired.Select(one => one.Number), one => one.Number).ToList();
        List<Change> changes = [];
        foreach (var revision in kept)
            if (All.FirstOrDefault(one => one.Number == revision.Number) is not { } stored)
                changes.Add(Change.Create(revision));
            else if (!ReferenceEquals(stored, revision))
                changes.Add(Change.Create(revision) with { BasedOn = stored.Meta.Version });
        return changes.Concat(StackRetention.Delete(
            state, stack, [.. All.ExceptBy(kept.Select(one => one.Number), one => one.Number)]));
    }

    /// <summary>An automatic rollback belongs to the deployment that failed.</summary>
    private bool Differs(StackRevision? recorded, StackRevision present) =>
        !HasSameObjects(recorded, present, excused: WasRolledBack);

    /// <summary>Removed files make no difference, because a deployment prunes them after it is recorded.</summary>
    private static bool HasSameObjects(
        StackRevision? recorded, StackRevision present, Func<RecordedService, bool> excused)
    {
        recorded ??= new() { Stack = present.Stack };
        var files = recorded.Files.ToDictionary(file => file.Id);
        return recorded.Services.Length == present.Services.Length
            && recorded.Services.Zip(present.Services)
                .All(pair => StackObjects.AreSame(pair.First.Spec, pair.Second.Spec) || excused(pair.First))
            && recorded.ServiceNames.Length == present.ServiceNames.Length
            && recorded.ServiceNames.Zip(present.ServiceNames).All(pair => Canonical.Same(pair.First, pair.Second))
            && recorded.BackupPolicies.Length == present.BackupPolicies.Length
            && recorded.BackupPolicies.Zip(present.BackupPolicies).All(pair => Canonical.Same(pair.First, pair.Second))
            && present.Files.All(file => files.TryGetValue(file.Id, out var old) && Canonical.Same(old, file));
    }

    /// <summary>A rollback leaves a failed one-shot service as it is, and has not failed because of it.</summary>
    private IEnumerable<RecordedService> SentBy(StackRevision revision) =>
        revision.RollbackTo is not null && All.LastOrDefault(one => one.Number < revision.Number) is { } earlier
            ? revision.Services.ExceptBy(
                earlier.Services.Select(one => (one.Spec.Name, one.Revision)), one => (one.Spec.Name, one.Revision))
            : revision.Services;

    private bool HasFailedUpdate(StackRevision revision) => SentBy(revision).Any(recorded => WasRolledBack(recorded)
        || IsFailedAddition(revision, recorded)
        || (state.ServiceNamed(recorded.Spec.Name) is { } service && service.Revision == recorded.Revision
            && UpdateGate.StatusOf(state, service) is { HasFailed: true }));

    /// <summary>Users give up on a version that never becomes ready long before its deadline fails it.</summary>
    private bool HasStuckUpdate(StackRevision revision, DateTimeOffset now) => revision.Services.Any(recorded =>
    {
        if (state.ServiceNamed(recorded.Spec.Name) is not { UpdateStatus.State: UpdateState.Updating } service
            || service.Revision != recorded.Revision)
            return false;
        var tasks = state.TasksOf(service.Id).Values.Where(new UpToDate(state, service).Is).ToList();
        return !tasks.Exists(task => task.Status.Serves || task.Status.State == TaskState.Complete)
            && tasks.Exists(task => task.Status.State >= TaskState.Starting && now - task.Meta.CreatedAt > StuckAfter);
    });

    /// <summary>A service that the revision added to the stack has no update that could fail.</summary>
    private bool IsFailedAddition(StackRevision revision, RecordedService recorded)
    {
        if (state.ServiceNamed(recorded.Spec.Name) is not { UpdateStatus: null, Job: null } service)
            return false;
        var tasks = state.TasksOf(service.Id).Values;
        return tasks.Any(TaskEnds.HasFailed)
            && !tasks.Any(task => task.Status.State is TaskState.Running or TaskState.Complete or TaskState.Shutdown)
            && All.LastOrDefault(one => one.Number < revision.Number) is { } earlier
            && earlier.Services.All(other => other.Spec.Name != recorded.Spec.Name);
    }

    private bool WasRolledBack(RecordedService recorded) =>
        state.ServiceNamed(recorded.Spec.Name) is { PreviousRevision: null } service
        && service.Revision == recorded.Revision + 1;
}
