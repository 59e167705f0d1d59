using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Runs the steps of one task in sequence.</summary>
internal sealed class TaskWork
{
    private readonly SimulatedRuntime _runtime;
    private readonly AgentProcess _agent;
    private Step.Call? _call;
    private DateTimeOffset? _wakesAt;
    private bool _isScheduled;
    private bool _isHinted;

    public TaskWork(SimulatedRuntime runtime, AgentProcess agent, TaskAndContainer first)
    {
        (_runtime, _agent, View) = (runtime, agent, first);
        ScheduleSteps();
    }

    public TaskAndContainer View { get; private set; }

    /// <summary>Applies a changed or removed assignment.</summary>
    public void Command(Func<TaskRecord, TaskRecord> change)
    {
        View = View with { Task = change(View.Task) };
        _agent.SaveSoon();
        if (_call is Step.Prepare && (View.Task.IsDeleted || View.Task.Assignment.Desired >= TaskState.Shutdown))
        {
            _call = null;
            View = TaskProgress.Invalidate(View);
        }
        ScheduleSteps();
    }

    public void Hint()
    {
        _isHinted = true;
        ScheduleSteps();
    }

    private void ScheduleSteps()
    {
        if (_isScheduled)
            return;
        _isScheduled = true;
        _agent.After(TimeSpan.Zero, () =>
        {
            _isScheduled = false;
            RunSteps();
        });
    }

    private void RunSteps()
    {
        while (_call is null)
            switch (TaskStepper.Next(View.Task, View.Observed, _agent.Now))
            {
                case Step.Forget:
                    _agent.Forget(View.Task.TaskId);
                    return;
                case Step.Report report:
                    if (TaskRunner.MustSaveBefore(report, View.Task))
                        _agent.Save();
                    Update(TaskProgress.ApplyReport(View, report));
                    break;
                case Step.Call call:
                    Make(call);
                    break;
                case Step.Wait wait when _isHinted && (wait.Until is null || wait.IsWatching):
                    _isHinted = false;
                    View = TaskProgress.Invalidate(View);
                    break;
                case Step.Wait wait:
                    WakeAt(wait.Until);
                    return;
            }
    }

    private void Make(Step.Call call)
    {
        Update(TaskProgress.Begin(View, call));
        _call = call;
        _isHinted &= call is not Step.Inspect;
        if (call is SuspendTask or RestartTask)
            _agent.Save();
        _runtime.Make(View.Task, call, (found, error) =>
        {
            // The call may have been canceled.
            if (!ReferenceEquals(_call, call) || !_agent.IsAlive)
                return;
            _call = null;
            Update(error is null
                ? TaskProgress.ApplySuccess(View, call, found)
                : TaskProgress.ApplyFailure(View, call, error, new Moment(_agent.Now, 0)));
            RunSteps();
        });
    }

    private void WakeAt(DateTimeOffset? until)
    {
        if (until is not { } at || _wakesAt <= at)
            return;
        _wakesAt = at;
        _agent.After(at - _agent.Now, () =>
        {
            _wakesAt = null;
            RunSteps();
        });
    }

    private void Update(TaskAndContainer next)
    {
        var before = View.Task;
        View = next;
        if (ReferenceEquals(before, next.Task))
            return;
        if (!ReferenceEquals(before.Status, next.Task.Status) && !next.Task.IsDeleted)
            _agent.Tell(next.Task.TaskId, next.Task.Status);
        _agent.SaveSoon();
    }
}
