using Orchestrator.Control.Usage;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>Predicts a node's resource usage from its latest sample and the tasks that it has now.</summary>
/// <remarks>A task is warm if it had run for <see cref="WarmUp"/> when the sample was taken. Other tasks are new, so
/// the sample may not show their full usage. The prediction is the host's smoothed usage, minus the usage of ended
/// tasks, plus the expected growth of new tasks.</remarks>
internal sealed class LoadPredictor
{
    /// <summary>The usage of a younger task may still be rising, and the smoothed usage lags behind it.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(30);

    private readonly NewTaskList _newTasks = new();

    private NodeSample? _lastReceived; // unlike Sample, also one without the host's usage
    private LoadVector _hostUsage;
    private LoadVector? _systemUsage;

    /// <summary>Null if the host's usage is unknown.</summary>
    public NodeSample? Sample { get; private set; }

    /// <summary>The part of the host's usage that belongs to no task. Requires a sample.</summary>
    public LoadVector SystemUsage => _systemUsage ??= Sample!.Report.Tasks.Aggregate(
        LoadVector.Of(Sample.Report.Host ?? Sample.Predicted!.Value),
        (rest, task) => rest - LoadVector.Of(task.Rates));

    /// <summary>How much lower the prediction would be if based on the lesser of smoothed and latest usage.</summary>
    public LoadVector LowMargin { get; private set; }

    /// <summary>How much higher the prediction would be if based on the greater of smoothed and latest usage.</summary>
    public LoadVector HighMargin { get; private set; }

    public static bool HasRunSince(ServiceTask task, DateTimeOffset time) => NewTaskList.StartOf(task) <= time.UtcTicks;

    /// <returns>whether anything has changed</returns>
    public bool Update(NodeSample? sample, SortedMap<ServiceTask> tasks)
    {
        if (!ReferenceEquals(sample, _lastReceived))
        {
            (_lastReceived, _systemUsage) = (sample, null);
            Sample = sample?.Predicted is null ? null : sample;
            _newTasks.UpdateForNewSample(tasks, Sample is null ? long.MinValue : Sample.At.UtcTicks - WarmUp.Ticks);
            ComputeHostUsage(tasks);
            return true;
        }
        if (ReferenceEquals(tasks, _newTasks.AllTasks))
            return false;
        if (_newTasks.TryApplyChanges(tasks, isNewSample: false))
            return true; // the host's usage is still valid, because only new tasks have changed
        _newTasks.Rebuild(tasks);
        ComputeHostUsage(tasks);
        return true;
    }

    /// <returns>the usage, and the part of it that is a guess on top of the sample; none without a sample</returns>
    public (LoadVector Usage, LoadVector Guessed) Predict(UsageEstimator estimator, StateSnapshot state)
    {
        var (growth, guessed) = _newTasks.ExpectedGrowth(estimator, state);
        return (_hostUsage + growth, Sample is null ? default : guessed);
    }

    private void ComputeHostUsage(SortedMap<ServiceTask> tasks)
    {
        if (Sample is null)
        {
            _hostUsage = LowMargin = HighMargin = default;
            return;
        }
        var report = Sample.Report;
        var newTasksInSample = _newTasks.MatchTo(report.Tasks);
        // The search for ended tasks is skipped if the warm and new tasks can account for all entries of the sample.
        var hasOtherEntries = report.Tasks.Length > _newTasks.WarmCount + newTasksInSample;
        var ended = hasOtherEntries ? UsageOfEndedTasks(report, tasks) : default;
        var smoothed = LoadVector.Of(Sample.Predicted!.Value);
        var latest = report.Host is { } host ? LoadVector.Of(host) : smoothed;
        var (low, high) = (smoothed.AtMost(latest), smoothed.AtLeast(latest));
        // The smoothed usage does not yet include all the usage of new tasks, but the latest sample does.
        var used = newTasksInSample > 0 ? high : smoothed;
        (_hostUsage, LowMargin, HighMargin) = (used - ended, used - low, high - used);
    }

    private static LoadVector UsageOfEndedTasks(UsageReport report, SortedMap<ServiceTask> tasks)
    {
        var ended = default(LoadVector);
        foreach (var entry in report.Tasks)
            if (tasks.GetValueOrDefault(entry.TaskId.Value)?.Status.State.HoldsResources() != true)
                ended += LoadVector.Of(entry.Rates);
        return ended;
    }
}
