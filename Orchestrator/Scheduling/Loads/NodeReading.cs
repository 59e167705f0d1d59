using System.Runtime.InteropServices;
using Orchestrator.Model;
using Orchestrator.Primitives.Collections;
using Orchestrator.Utilization;

namespace Orchestrator.Scheduling.Loads;

/// <summary>A node's latest sample, compared with the tasks that the node has now.</summary>
/// <remarks>It is incremental: reading all tasks of each changed node costs more than the placements.</remarks>
internal sealed class NodeReading
{
    /// <summary>A task that has run for less may still be ramping up, and a smoothed value lags behind it.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromMinutes(1);

    /// <summary>The tasks that the sample does not fully reflect, in the order of their ids.</summary>
    private readonly List<NewTask> _newTasks = [];

    private SortedMap<ServiceTask>? _tasks;
    private NodeSample? _given;
    private int _warmTasks;
    private LoadVector _measured;
    private LoadVector? _background;

    /// <summary>Null if the host's usage is unknown.</summary>
    public NodeSample? Sample { get; private set; }

    /// <summary>The part of the host's usage that belongs to no task. Requires a sample.</summary>
    public LoadVector Background => _background ??= Sample!.Report.Tasks.Aggregate(
        LoadVector.Of(Sample.Report.Host ?? Sample.Predicted!), (rest, task) => rest - LoadVector.Of(task.Rates));

    /// <summary>How far the prediction or the latest sample lies below the usage that counts.</summary>
    public LoadVector Below { get; private set; }

    /// <summary>How far the prediction or the latest sample lies above the usage that counts.</summary>
    public LoadVector Above { get; private set; }

    /// <summary>Older leaders did not record <see cref="ServiceTask.RunningSince"/>.</summary>
    public static bool HasRunSince(ServiceTask task, DateTimeOffset time) =>
        task.Status.State == TaskState.Running && (task.RunningSince ?? task.Status.Timestamp) <= time;

    /// <returns>whether anything has changed</returns>
    public bool Follow(NodeSample? sample, SortedMap<ServiceTask> tasks)
    {
        var isNewSample = !ReferenceEquals(sample, _given);
        if (!isNewSample && ReferenceEquals(tasks, _tasks))
            return false;
        var before = Sample;
        (_given, Sample) = (sample, sample?.Predicted is null ? null : sample);
        if (isNewSample)
            _background = null;
        // Under a later sample, warm tasks stay warm.
        var isFollowed = _tasks is not null && (before is null || Sample?.At >= before.At)
            && TryFollow(_tasks, tasks, isNewSample);
        _tasks = tasks;
        if (!isFollowed)
            Scan(tasks);
        else if (isNewSample)
            _warmTasks += _newTasks.RemoveAll(one => IsWarm(one.Task));
        else
            return true;
        Read(tasks);
        return true;
    }

    /// <summary>The host's usage, without ended tasks, and with the expected usage of new ones.</summary>
    /// <param name="demands">the estimates of the present snapshot; a task's estimate is kept until they change</param>
    public LoadVector Predict(TaskDemands demands, Func<ServiceTask, LoadVector> expect)
    {
        var used = _measured;
        foreach (ref var one in CollectionsMarshal.AsSpan(_newTasks))
        {
            if (one.Demands != demands)
                (one.Demands, one.Expected) = (demands, expect(one.Task));
            used += one.Expected - one.Sampled;
        }
        return used;
    }

    private bool IsWarm(ServiceTask task) => Sample is not null && HasRunSince(task, Sample.At - WarmUp);

    /// <returns>false unless new tasks have only been added or made progress</returns>
    private bool TryFollow(SortedMap<ServiceTask> before, SortedMap<ServiceTask> tasks, bool isNewSample)
    {
        foreach (var (id, old, task) in MapDifference.Between(before, tasks))
        {
            if (task is null || !task.Status.State.HoldsResources() || IsWarm(task))
                return false;
            var at = IndexOfNew(id);
            if (at >= 0)
                CollectionsMarshal.AsSpan(_newTasks)[at].Task = task;
            else if (old is null && (isNewSample || task.Status.State == TaskState.Assigned))
                _newTasks.Insert(~at, new NewTask { Id = id, Task = task });
            else
                return false;
        }
        return true;
    }

    private void Scan(SortedMap<ServiceTask> tasks)
    {
        _newTasks.Clear();
        _warmTasks = 0;
        foreach (var (id, task) in tasks)
            if (IsWarm(task))
                _warmTasks++;
            else if (task.Status.State.HoldsResources())
                _newTasks.Add(new NewTask { Id = id, Task = task });
    }

    private void Read(SortedMap<ServiceTask> tasks)
    {
        if (Sample is null)
        {
            _measured = Below = Above = default;
            return;
        }
        var (report, sampledNew, ended) = (Sample.Report, ReadNewTasks(), default(LoadVector));
        if (report.Tasks.Length > _warmTasks + sampledNew)
            foreach (var one in report.Tasks)
                if (tasks.GetValueOrDefault(one.TaskId.Value)?.Status.State.HoldsResources() != true)
                    ended += LoadVector.Of(one.Rates);
        var predicted = LoadVector.Of(Sample.Predicted!);
        var latest = report.Host is { } host ? LoadVector.Of(host) : predicted;
        var (low, high) = (predicted.AtMost(latest), predicted.AtLeast(latest));
        // Only the latest sample includes all that the new tasks use.
        var used = sampledNew > 0 ? high : predicted;
        (_measured, Below, Above) = (used - ended, used - low, high - used);
    }

    /// <returns>how many of them are in the sample</returns>
    private int ReadNewTasks()
    {
        var newTasks = CollectionsMarshal.AsSpan(_newTasks);
        var sampled = 0;
        foreach (ref var one in newTasks)
            one.Sampled = default;
        if (!newTasks.IsEmpty)
            foreach (var one in Sample!.Report.Tasks)
                if (IndexOfNew(one.TaskId.Value) is var at and >= 0)
                {
                    newTasks[at].Sampled = LoadVector.Of(one.Rates);
                    sampled++;
                }
        return sampled;
    }

    /// <returns>if it is absent, the complement of the index where it belongs</returns>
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

    private struct NewTask
    {
        public string Id;
        public ServiceTask Task;
        public LoadVector Sampled;
        public LoadVector Expected;
        public TaskDemands? Demands;
    }
}
