using System.Runtime.InteropServices;
using Orchestrator.Control.Store;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>Predicts a node's resource usage from its latest sample and the tasks that it has now.</summary>
/// <remarks>A task is warm if it had run for <see cref="WarmUp"/> when the sample was taken. Other tasks are new, so
/// the sample may not show their full usage. The prediction is the host's smoothed usage, minus the usage of ended
/// tasks, plus the expected growth of new tasks. The list of new tasks is updated incrementally, because rereading all
/// tasks of each changed node would cost more than the placement itself.</remarks>
internal sealed class LoadPredictor
{
    /// <summary>The usage of a younger task may still be rising, and the smoothed usage lags behind it.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(30);

    private readonly List<NewTask> _newTasks = []; // sorted by task ID

    private SortedMap<ServiceTask>? _tasks;
    private NodeSample? _lastInput;
    private int _warmTaskCount;

    private long _warmCutoff = long.MinValue; // in ticks: a task that started no later than this is warm
    private LoadVector _hostUsage;
    private LoadVector? _systemUsage;

    /// <summary>Null if the host's usage is unknown.</summary>
    public NodeSample? Sample { get; private set; }

    /// <summary>The part of the host's usage that belongs to no task. Requires a sample.</summary>
    public LoadVector SystemUsage => _systemUsage ??= Sample!.Report.Tasks.Aggregate(
        LoadVector.Of(Sample.Report.Host ?? SmoothedUsageOf(Sample)!.Value),
        (rest, task) => rest - LoadVector.Of(task.Rates));

    /// <summary>How much lower the prediction would be if based on the lesser of smoothed and latest usage.</summary>
    public LoadVector LowMargin { get; private set; }

    /// <summary>How much higher the prediction would be if based on the greater of smoothed and latest usage.</summary>
    public LoadVector HighMargin { get; private set; }

    /// <summary>The part of the last prediction that is a guess, because those services were never sampled.</summary>
    public LoadVector Estimated { get; private set; }

    public static bool HasRunSince(ServiceTask task, DateTimeOffset time) => StartOf(task) <= time.UtcTicks;

    /// <returns>whether anything has changed</returns>
    public bool Update(NodeSample? sample, SortedMap<ServiceTask> tasks)
    {
        var isNewSample = !ReferenceEquals(sample, _lastInput);
        if (!isNewSample && ReferenceEquals(tasks, _tasks))
            return false;
        var oldWarmCutoff = _warmCutoff;
        if (isNewSample)
        {
            (_lastInput, _systemUsage) = (sample, null);
            Sample = SmoothedUsageOf(sample) is null ? null : sample;
            _warmCutoff = Sample is null ? long.MinValue : Sample.At.UtcTicks - WarmUp.Ticks;
        }
        // Warm tasks stay warm unless the new sample is older or missing.
        var wasUpdatedIncrementally = _tasks is not null && _warmCutoff >= oldWarmCutoff
            && (ReferenceEquals(_tasks, tasks) || TryUpdateNewTasks(_tasks, tasks, isNewSample));
        _tasks = tasks;
        if (wasUpdatedIncrementally && !isNewSample)
            return true; // the host's usage is still valid, because only new tasks have changed
        if (wasUpdatedIncrementally)
            RemoveWarmTasks(); // the new sample has advanced the cutoff
        else
            RebuildNewTasks(tasks);
        ComputeHostUsage(tasks);
        return true;
    }

    /// <param name="estimator">each service's expected usage per task; cached until another instance is passed</param>
    public LoadVector Predict(UsageEstimator estimator, StateSnapshot state)
    {
        var (used, estimated) = (_hostUsage, default(LoadVector));
        foreach (ref var entry in CollectionsMarshal.AsSpan(_newTasks))
        {
            if (entry.Estimator != estimator)
            {
                var average = estimator.Measured(entry.Service); // null if never sampled; Assumed is then a guess
                (entry.Estimator, entry.HasServiceAverage) = (estimator, average is not null);
                entry.FullUsage = average ?? estimator.Assumed(entry.Template ??= state.SpecOf(entry.Task).Template);
            }
            var expectedGrowth = entry.FullUsage - entry.UsageInSample;
            used += expectedGrowth;
            if (!entry.HasServiceAverage)
                estimated += expectedGrowth;
        }
        Estimated = Sample is null ? default : estimated;
        return used;
    }

    private static UsageRates? SmoothedUsageOf(NodeSample? sample) => sample?.Predicted;

    /// <summary>In ticks. Version 0.1 did not record <see cref="ServiceTask.RunningSince"/>.</summary>
    private static long StartOf(ServiceTask task) =>
        task.Status.State == TaskState.Running ? (task.RunningSince ?? task.Status.Timestamp).UtcTicks : long.MaxValue;

    private bool IsWarm(ServiceTask task) => StartOf(task) <= _warmCutoff;

    private void RemoveWarmTasks()
    {
        var newTasks = CollectionsMarshal.AsSpan(_newTasks);
        var kept = 0;
        for (var index = 0; index < newTasks.Length; index++)
        {
            if (newTasks[index].Start <= _warmCutoff)
                continue;
            if (kept != index)
                newTasks[kept] = newTasks[index];
            kept++;
        }
        _warmTaskCount += newTasks.Length - kept;
        CollectionsMarshal.SetCount(_newTasks, kept);
    }

    /// <returns>false if a full scan is needed, because a change is not the addition or update of a new task</returns>
    private bool TryUpdateNewTasks(SortedMap<ServiceTask> before, SortedMap<ServiceTask> tasks, bool isNewSample)
    {
        foreach (var (id, old, task) in MapDifference.Between(before, tasks))
        {
            if (task is null || !task.Status.State.HoldsResources() || IsWarm(task))
                return false;
            var index = IndexOfNew(id);
            // An added entry starts without sampled usage. That is correct for a task that was only just assigned,
            // and a new sample is about to be matched to all entries anyway.
            if (index >= 0)
                CollectionsMarshal.AsSpan(_newTasks)[index].Start = StartOf(task);
            else if (old is null && (isNewSample || task.Status.State == TaskState.Assigned))
                _newTasks.Insert(~index, new NewTask(id, task));
            else
                return false;
        }
        return true;
    }

    private void RebuildNewTasks(SortedMap<ServiceTask> tasks)
    {
        _newTasks.Clear();
        _warmTaskCount = 0;
        foreach (var (id, task) in tasks)
            if (IsWarm(task))
                _warmTaskCount++;
            else if (task.Status.State.HoldsResources())
                _newTasks.Add(new NewTask(id, task));
    }

    private void ComputeHostUsage(SortedMap<ServiceTask> tasks)
    {
        if (Sample is null)
        {
            _hostUsage = LowMargin = HighMargin = default;
            return;
        }
        var (report, sampledNew, ended) = (Sample.Report, MatchNewTasksToSample(), default(LoadVector));
        if (report.Tasks.Length > _warmTaskCount + sampledNew) // the extra entries may belong to tasks that have ended
            foreach (var entry in report.Tasks)
                if (tasks.GetValueOrDefault(entry.TaskId.Value)?.Status.State.HoldsResources() != true)
                    ended += LoadVector.Of(entry.Rates);
        var smoothed = LoadVector.Of(SmoothedUsageOf(Sample)!.Value);
        var latest = report.Host is { } host ? LoadVector.Of(host) : smoothed;
        var (low, high) = (smoothed.AtMost(latest), smoothed.AtLeast(latest));
        // The smoothed usage does not yet include all the usage of new tasks, but the latest sample does.
        var used = sampledNew > 0 ? high : smoothed;
        (_hostUsage, LowMargin, HighMargin) = (used - ended, used - low, high - used);
    }

    /// <returns>the number of new tasks that are in the sample</returns>
    private int MatchNewTasksToSample()
    {
        var newTasks = CollectionsMarshal.AsSpan(_newTasks);
        var (usages, sampled) = (Sample!.Report.Tasks, 0);
        // A node usually reports its tasks in the same order each time, so try each task's previous index first.
        foreach (ref var entry in newTasks)
        {
            var isMatch = entry.Index >= 0 && entry.Index < usages.Length
                && usages[entry.Index].TaskId.Value == entry.Id;
            entry.Index = isMatch ? entry.Index : -1;
            entry.UsageInSample = isMatch ? LoadVector.Of(usages[entry.Index].Rates) : default;
            sampled += isMatch ? 1 : 0;
        }
        for (var i = 0; i < usages.Length && sampled < newTasks.Length; i++)
        {
            var index = IndexOfNew(usages[i].TaskId.Value);
            if (index < 0 || newTasks[index].Index >= 0)
                continue;
            (newTasks[index].Index, newTasks[index].UsageInSample) = (i, LoadVector.Of(usages[i].Rates));
            sampled++;
        }
        return sampled;
    }

    /// <returns>the task's index; if it is absent, the bitwise complement of the insertion index</returns>
    private int IndexOfNew(string id)
    {
        var newTasks = CollectionsMarshal.AsSpan(_newTasks);
        var (low, high) = (0, newTasks.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = string.CompareOrdinal(newTasks[middle].Id, id);
            if (order == 0)
                return middle;
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }
        return ~low;
    }

    /// <summary>Copies the task fields that each sample needs, to avoid CPU cache misses.</summary>
    private struct NewTask(string id, ServiceTask task)
    {
        public readonly string Id = id;
        public readonly ServiceTask Task = task;
        public readonly ServiceId Service = task.ServiceId;
        public long Start = StartOf(task);

        /// <summary>The task's index in the sample's task list; -1 if it is not listed.</summary>
        public int Index = -1;
        public bool HasServiceAverage;
        public TaskTemplate? Template;
        public LoadVector UsageInSample;
        public LoadVector FullUsage;
        public UsageEstimator? Estimator;
    }
}
