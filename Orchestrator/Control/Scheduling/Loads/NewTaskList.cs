using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>A node's new tasks: those that hold resources, but are not warm. A task is warm if it started running no
/// later than a cutoff time, so that the node's usage sample shows its full usage.</summary>
/// <remarks>The list is updated incrementally, because rereading all tasks of each changed node would cost more than
/// the placement itself.</remarks>
internal sealed class NewTaskList
{
    private readonly List<NewTask> _entries = []; // sorted by task ID
    private long _warmCutoff = long.MinValue; // in ticks

    /// <summary>All tasks of the node as of the last update; null before the first.</summary>
    public SortedMap<ServiceTask>? AllTasks { get; private set; }

    public int WarmCount { get; private set; }

    /// <summary>In ticks. Older records lack <see cref="ServiceTask.RunningSince"/>.</summary>
    public static long StartOf(ServiceTask task) =>
        task.Status.State == TaskState.Running ? (task.RunningSince ?? task.Status.Timestamp).UtcTicks : long.MaxValue;

    /// <summary>Updates the list for a new sample. Call <see cref="MatchTo"/> next.</summary>
    public void UpdateForNewSample(SortedMap<ServiceTask> tasks, long warmCutoff)
    {
        var warmTasksStayWarm = warmCutoff >= _warmCutoff; // false if the new sample is older or missing
        _warmCutoff = warmCutoff;
        if (warmTasksStayWarm && TryApplyChanges(tasks, isNewSample: true))
            RemoveWarmTasks();
        else
            Rebuild(tasks);
    }

    /// <summary>Applies the changes since the last update, if each is the addition or update of a new task.</summary>
    /// <returns>false if the list needs a <see cref="Rebuild"/></returns>
    public bool TryApplyChanges(SortedMap<ServiceTask> tasks, bool isNewSample)
    {
        if (AllTasks is null)
            return false;
        if (ReferenceEquals(AllTasks, tasks))
            return true;
        foreach (var (id, old, task) in MapDifference.Between(AllTasks, tasks))
        {
            if (task is null || !task.Status.State.HoldsResources() || IsWarm(task))
                return false;
            // An added entry starts without sampled usage. That is correct for a task that was only just assigned,
            // and a new sample is about to be matched to all entries anyway.
            var mayStartUnsampled = isNewSample || task.Status.State == TaskState.Assigned;
            var index = IndexOf(id);
            if (index >= 0)
                CollectionsMarshal.AsSpan(_entries)[index].Start = StartOf(task);
            else if (old is null && mayStartUnsampled)
                _entries.Insert(~index, new NewTask(id, task));
            else
                return false;
        }
        AllTasks = tasks;
        return true;
    }

    public void Rebuild(SortedMap<ServiceTask> tasks)
    {
        _entries.Clear();
        (AllTasks, WarmCount) = (tasks, 0);
        foreach (var (id, task) in tasks)
            if (IsWarm(task))
                WarmCount++;
            else if (task.Status.State.HoldsResources())
                _entries.Add(new NewTask(id, task));
    }

    /// <summary>Looks up each new task's usage in the node's sample.</summary>
    /// <returns>the number of new tasks that are in the sample</returns>
    public int MatchTo(ImmutableArray<TaskSample> usages)
    {
        var newTasks = CollectionsMarshal.AsSpan(_entries);
        var sampled = 0;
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
            var index = IndexOf(usages[i].TaskId.Value);
            if (index < 0 || newTasks[index].Index >= 0)
                continue;
            (newTasks[index].Index, newTasks[index].UsageInSample) = (i, LoadVector.Of(usages[i].Rates));
            sampled++;
        }
        return sampled;
    }

    /// <summary>How much more the new tasks are expected to use than the sample shows.</summary>
    /// <param name="estimator">each service's expected usage per task; cached until another instance is passed</param>
    /// <returns>the total, and the part of it that is guessed because the service was never sampled</returns>
    public (LoadVector Total, LoadVector Guessed) ExpectedGrowth(UsageEstimator estimator, StateSnapshot state)
    {
        var (total, guessed) = (default(LoadVector), default(LoadVector));
        foreach (ref var entry in CollectionsMarshal.AsSpan(_entries))
        {
            if (entry.Estimator != estimator)
            {
                var average = estimator.Measured(entry.Service);
                (entry.Estimator, entry.HasServiceAverage) = (estimator, average is not null);
                entry.FullUsage = average ?? estimator.Assumed(entry.Template ??= state.SpecOf(entry.Task).Template);
            }
            var growth = entry.FullUsage - entry.UsageInSample;
            total += growth;
            if (!entry.HasServiceAverage)
                guessed += growth;
        }
        return (total, guessed);
    }

    private bool IsWarm(ServiceTask task) => StartOf(task) <= _warmCutoff;

    private void RemoveWarmTasks()
    {
        var newTasks = CollectionsMarshal.AsSpan(_entries);
        var kept = 0;
        for (var index = 0; index < newTasks.Length; index++)
        {
            if (newTasks[index].Start <= _warmCutoff)
                continue;
            if (kept != index)
                newTasks[kept] = newTasks[index];
            kept++;
        }
        WarmCount += newTasks.Length - kept;
        CollectionsMarshal.SetCount(_entries, kept);
    }

    /// <returns>the task's index; if it is absent, the bitwise complement of the insertion index</returns>
    private int IndexOf(string id)
    {
        var newTasks = CollectionsMarshal.AsSpan(_entries);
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
