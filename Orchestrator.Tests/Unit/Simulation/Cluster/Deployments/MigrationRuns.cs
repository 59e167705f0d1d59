using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Ordered, so that the larger of two values is their logical or.</summary>
internal enum Answer
{
    No,

    /// <summary>It depends on a race, so both are accepted.</summary>
    Open,
    Yes,
}

/// <summary>The inputs of the migration that are part of its spec.</summary>
internal sealed record Inputs(string Image, string Settings, FileId Secret)
{
    public static Inputs Of(ServiceSpec spec) => new(
        ContentOf(spec.Template.Container.Image), string.Join(' ', spec.Template.Container.Env),
        spec.Template.Container.Secrets.Select(secret => secret.Id).FirstOrDefault());

    /// <summary>Builds of one source have one digest, under the name of each service.</summary>
    public static string ContentOf(string image) => image.Split('@')[^1];

    public bool IsSameVersion(Inputs other) => (Image, Settings) == (other.Image, other.Settings);
}

/// <summary>Allows one run of the migration.</summary>
/// <param name="index">of the command in the log</param>
internal sealed class RunPermit(ulong index, Inputs inputs, int files, string reason)
{
    public ulong Index => index;

    public Inputs Inputs => inputs;

    public int Files => files;

    /// <summary>The run is required, too.</summary>
    public bool IsDue { get; set; }

    public MigrationRun? Run { get; set; }

    /// <summary>A release that has shared this run when it was about to start may also repeat it.</summary>
    public RunPermit? Repetition { get; set; }

    /// <summary>The data was reset or restored when the run's task was about to start.</summary>
    public bool RacesWithRewind { get; set; }

    public override string ToString() => $"{inputs} ({reason})";
}

/// <param name="startedAt">in the simulation's time</param>
internal sealed class MigrationRun(RunPermit permit, long startedAt)
{
    public RunPermit Permit => permit;

    public long StartedAt => startedAt;

    public required string ImageName { get; init; }

    public long? EndedAt { get; set; }

    public bool HasCompleted { get; set; }

    /// <summary>The database was reset since, or restored to before the run.</summary>
    public Answer IsUndone { get; set; }
}

/// <summary>Observes the tasks of the migration, and checks that each one that starts has a permit.</summary>
internal sealed class MigrationRuns(SimulatedCluster cluster, ICollection<string> effects)
{
    private const string Rule = "a one-shot runs only when it is due";
    private const int RecordedRuns = 10;

    /// <summary>Exceeds the error of the managers' clocks.</summary>
    private static readonly long Skew = HostClock.Units(TimeSpan.FromSeconds(5));

    private readonly List<MigrationRun> _all = [];
    private readonly Dictionary<TaskId, MigrationRun> _started = [];

    /// <summary>The tasks that their nodes may start. A later command cannot recall them in time.</summary>
    private readonly Dictionary<TaskId, RunPermit> _released = [];

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<MigrationRun> All => _all;

    /// <summary>The runs that the managers certainly remember. A waiting run has a record too.</summary>
    public IEnumerable<MigrationRun> Recorded => _all.TakeLast(RecordedRuns - 1);

    public MigrationRun? Last => _all.LastOrDefault();

    /// <summary>The permit of the last command, until a command withdraws it.</summary>
    public RunPermit? Permit { get; set; }

    /// <summary>The log index of the last release, start, end, restore or reset.</summary>
    public ulong ChangedAt { get; private set; }

    /// <summary>The permits of tasks that may start at any moment.</summary>
    public IEnumerable<RunPermit> Starting => _released.Values;

    public bool HasCompleted(RunPermit permit) => _all.Exists(run => run.HasCompleted && run.Permit.Index >= permit.Index);

    /// <summary>Whether the data has lost the last completed run of the image, and has nothing of a later one.</summary>
    public Answer IsUndoneSinceRunOf(string image)
    {
        var own = _all.FindLastIndex(run => run.HasCompleted && run.Permit.Inputs.Image == image);
        var answer = _all.Skip(own).Where(run => run.HasCompleted || run.EndedAt is null)
            .Select(run => run.EndedAt is null ? Answer.Open : run.IsUndone).DefaultIfEmpty(Answer.Open).Min();
        var isRecorded = own >= Math.Max(0, _all.Count - (RecordedRuns - 1)); // a waiting run has a record too
        return isRecorded || Recorded.Any(run => run is { HasCompleted: true, IsUndone: Answer.No })
            ? answer
            : Answer.Open;
    }

    public void Observe(StateSnapshot before, StateSnapshot after)
    {
        foreach (var task in new ViewChanges(before, after).Tasks.Written)
            if (after.Service(task.ServiceId)?.Spec.Name == StackVersion.Migration)
                Observe(after, task);
        // A job's run ends a moment after its task.
        if (new ViewChanges(before, after).Services.Updated.Any(pair => pair.Item1.Job?.Newest is { IsActive: true } run
            && pair.Item2.Job!.Newest is { Outcome: JobOutcome.Complete or JobOutcome.Failed } ended && ended.Number == run.Number))
            ChangedAt = after.Index;
    }

    /// <param name="backupTime">null for a reset</param>
    public void Rewind(long? backupTime, ulong index)
    {
        ChangedAt = index;
        foreach (var permit in Starting)
            permit.RacesWithRewind = true;
        foreach (var run in _all)
            if (backupTime - Skew > run.EndedAt) // the backup may bring back a run that was undone
                run.IsUndone = run.IsUndone == Answer.No ? Answer.No : Answer.Open;
            else if (cluster.Time.Now - Skew > run.EndedAt && (backupTime is null || backupTime + Skew < run.StartedAt))
                run.IsUndone = Answer.Yes;
            else if (run.IsUndone == Answer.No)
                run.IsUndone = Answer.Open;
        cluster.Trace(() => $"model: runs undone: {string.Join(' ', _all.Select(run => run.IsUndone))}");
    }

    private void Observe(StateSnapshot state, ServiceTask task)
    {
        var (inputs, status) = (Inputs.Of(state.SpecOf(task)), task.Status.State);
        if (!_started.TryGetValue(task.Id, out var run))
        {
            var isReleased = task is { MayStart: true, Desired: <= TaskState.Complete };
            if (isReleased && UnusedPermitFor(inputs) is { } permit && _released.TryAdd(task.Id, permit))
                ChangedAt = state.Index;
            // A task that cannot be prepared is a failed run, although it starts nothing.
            if (status is TaskState.Running or TaskState.Complete or TaskState.Failed
                || (status == TaskState.Rejected && !IsReplaced(task) && (UnusedPermitFor(inputs) is not null || _released.ContainsKey(task.Id))))
                run = Start(state, task, inputs);
            else if (status.IsTerminal())
                _released.Remove(task.Id);
        }
        if (run is not { EndedAt: null } || !status.IsTerminal())
            return;
        (run.EndedAt, run.HasCompleted, ChangedAt) = (cluster.Time.Now, status == TaskState.Complete, state.Index);
        if (status is TaskState.Shutdown or TaskState.Orphaned) // a task on a lost node is replaced
            run.Permit.Run = null;
    }

    /// <summary>Another task has taken over the permit, because this one's node was lost.</summary>
    private bool IsReplaced(ServiceTask task) => task.Desired > TaskState.Complete && _released.TryGetValue(task.Id, out var permit)
        && _released.Any(other => other.Key != task.Id && other.Value == permit);

    private RunPermit? UnusedPermitFor(Inputs inputs) => Permit is { Run: null } && Permit.Inputs == inputs ? Permit : null;

    private MigrationRun Start(StateSnapshot state, ServiceTask task, Inputs inputs)
    {
        _released.Remove(task.Id, out var permit);
        if (permit is not { Run: null })
        {
            permit = UnusedPermitFor(inputs);
            // A repetition may be rejected while the task of the shared run is still being prepared.
            if (permit is { Repetition: { Run: null } repetition } && _released.ContainsValue(permit))
                permit = repetition;
        }
        SafetyViolation.Unless(
            permit is not null, Rule, () => $"{task.Id} runs {inputs}, and the permit is {Permit?.ToString() ?? "withdrawn"}");
        effects.Add(permit!.IsDue ? "due run" : "open run");
        ChangedAt = state.Index;
        if (Permit == permit)
            Permit = permit.Repetition ?? permit;
        _all.Add(permit.Run = _started[task.Id] = new MigrationRun(permit, cluster.Time.Now)
        {
            ImageName = state.SpecOf(task).Template.Container.Image,
        });
        if (permit.RacesWithRewind)
            permit.Run.IsUndone = Answer.Open;
        return permit.Run;
    }
}
