using Orchestrator.Model;
using Orchestrator.Primitives.Collections;
using Orchestrator.Utilization;

namespace Orchestrator.Scheduling.Loads;

/// <summary>A node's latest sample, compared with the tasks that the node has now.</summary>
internal sealed class NodeReading
{
    /// <summary>A task that has run for less may still be ramping up, and a smoothed value lags behind it.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromMinutes(1);

    private readonly List<(ServiceTask Task, LoadVector Sampled)> _newTasks = [];
    private SortedMap<ServiceTask>? _tasks;

    /// <summary>Null if the host's usage is unknown.</summary>
    public NodeSample? Sample { get; private set; }

    /// <summary>The host's predicted usage, without tasks that have ended since the sample.</summary>
    public LoadVector Measured { get; private set; }

    /// <summary>The part of the host's usage that belongs to no task.</summary>
    public LoadVector Background { get; private set; }

    /// <summary>How far the prediction or the latest sample lies below <see cref="Measured"/>.</summary>
    public LoadVector Below { get; private set; }

    /// <summary>How far the prediction or the latest sample lies above <see cref="Measured"/>.</summary>
    public LoadVector Above { get; private set; }

    /// <summary>The tasks that the sample does not fully reflect, with the usage that it does show of each.</summary>
    public List<(ServiceTask Task, LoadVector Sampled)> NewTasks => _newTasks;

    /// <summary>Older leaders did not record <see cref="ServiceTask.RunningSince"/>.</summary>
    public static bool HasRunSince(ServiceTask task, DateTimeOffset time) =>
        task.Status.State == TaskState.Running && (task.RunningSince ?? task.Status.Timestamp) <= time;

    /// <returns>whether anything has changed</returns>
    public bool Follow(NodeSample? sample, SortedMap<ServiceTask> tasks)
    {
        sample = sample?.Predicted is null ? null : sample;
        if (ReferenceEquals(sample, Sample) && ReferenceEquals(tasks, _tasks))
            return false;
        (Sample, _tasks) = (sample, tasks);
        _newTasks.Clear();
        var warm = sample?.At - WarmUp;
        foreach (var task in tasks.Values)
            if (task.Status.State.HoldsResources() && !(warm is { } since && HasRunSince(task, since)))
                _newTasks.Add((task, default));
        if (sample is null)
            Measured = Background = Below = Above = default;
        else
            Read(sample, tasks);
        return true;
    }

    private void Read(NodeSample sample, SortedMap<ServiceTask> tasks)
    {
        var (all, ended, hasNew) = (default(LoadVector), default(LoadVector), false);
        foreach (var one in sample.Report.Tasks)
        {
            var rates = LoadVector.Of(one.Rates);
            all += rates;
            if (IndexOfNew(one.TaskId.Value) is var at and >= 0)
                (_newTasks[at], hasNew) = ((_newTasks[at].Task, rates), true);
            else if (tasks.GetValueOrDefault(one.TaskId.Value)?.Status.State.HoldsResources() != true)
                ended += rates;
        }
        var predicted = LoadVector.Of(sample.Predicted!);
        var latest = sample.Report.Host is { } host ? LoadVector.Of(host) : predicted;
        var (low, high) = (predicted.AtMost(latest), predicted.AtLeast(latest));
        // Only the latest sample includes all that the new tasks use.
        var used = hasNew ? high : predicted;
        (Measured, Background, Below, Above) = (used - ended, latest - all, used - low, high - used);
    }

    /// <summary>The list is in the order of task ids.</summary>
    private int IndexOfNew(string id)
    {
        for (int low = 0, high = _newTasks.Count - 1; low <= high;)
        {
            var middle = (low + high) / 2;
            var order = string.CompareOrdinal(_newTasks[middle].Task.Key, id);
            if (order == 0)
                return middle;
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }
        return -1;
    }
}
