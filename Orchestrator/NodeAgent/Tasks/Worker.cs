using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Runs what the managers assign: one runner a task, hints from the runtime, and a slow look at everything.
/// </summary>
internal sealed partial class Worker : IDisposable
{
    private static readonly TimeSpan FirstLook = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ShutdownPoll = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan ReceiptLimit = TimeSpan.FromSeconds(5);

    private readonly AgentContext _agent;
    private readonly StatusOutbox _outbox;
    private readonly RunnerTable _runners;
    private readonly ContainerDirectory _directory;
    private readonly Doubles _doubles;
    private readonly Signal _sweep;
    private readonly ILogger _log;
    private bool _knowsAll;

    public Worker(AgentContext agent, RunnerTable runners, StatusOutbox outbox, ContainerDirectory directory)
    {
        (_agent, _runners, _outbox, _directory) = (agent, runners, outbox, directory);
        _doubles = new Doubles(agent);
        _sweep = new Signal(agent.Clock);
        _log = agent.Loggers.For("Agents.Worker");
    }

    /// <summary>Called when the runtime does not list its containers.</summary>
    public Action ListFailed { get; init; } = static () => { };

    /// <summary>
    /// Takes up the tasks of an earlier run, with what the runtime says of them now, if it answers soon.
    /// </summary>
    public async Task RestoreAsync(ImmutableArray<TaskRecord> tasks, CancellationToken ct)
    {
        try
        {
            var found = await Timed.RunAsync(_directory.ListAsync, FirstLook, _agent.Clock, ct);
            _runners.Restore(tasks, found);
            LogRestored(tasks.Length, found.Count);
        }
        catch (RuntimeException e)
        {
            _runners.Restore(tasks, null);
            LogNoList(e);
        }
    }

    /// <summary>Until cancelled. The tasks themselves go on running.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await Task.WhenAll(_runners.RunAsync(ct), WatchAsync(ct), SweepAsync(ct), _doubles.RunAsync(ct));
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
        }
    }

    /// <summary>A set that fits: the caller has compared the versions.</summary>
    public void Apply(AssignmentSet set)
    {
        foreach (var wanted in set.Put)
        {
            var task = _runners.Assign(wanted);
            if (task.NeedsReport(wanted.Known, set.Complete))
                _outbox.Put(task.TaskId, task.Status);
        }
        foreach (var task in set.Complete ? NotIn(set) : set.Removed)
            Drop(task);
        if (!set.Complete)
            return;
        _agent.Files.KeepOnly(_runners.All().Select(runner => runner.TaskId));
        Volatile.Write(ref _knowsAll, true);
        _sweep.Set();
    }

    /// <summary>Secrets and configs have come: tasks that wait for some go on.</summary>
    public void Apply(TaskFileSet set)
    {
        _agent.Files.Take(set);
        foreach (var value in set.Provided)
            if (_runners.Find(value.TaskId) is { View.Task.Status.State: < TaskState.Ready } waiting)
            {
                _agent.Files.Take(value);
                waiting.Retry();
            }
        if (set.Put.IsEmpty)
            return;
        foreach (var runner in _runners.All().Where(runner => IsWaiting(runner.View.Task)))
            runner.Retry();

        static bool IsWaiting(TaskRecord task) => task is { Status.State: TaskState.Preparing, RetryAt: not null }
            && task.Assignment.Template.NamesFiles();
    }

    /// <summary>Renews service account tokens, and resumes the tasks that wait for their first one.</summary>
    public void Apply(TaskTokenSet set)
    {
        if (_agent.Files.Take(set) is { } failure)
            LogTokenNotRenewed(failure);
        foreach (var task in set.Tokens.Keys)
            if (_runners.Find(new TaskId(task)) is { View.Task.Status.State: TaskState.Preparing } runner)
                runner.Retry();
    }

    /// <inheritdoc cref="EngineOutage"/>
    public void Apply(EngineOutage outage)
    {
        if (_agent.Runtime is IEngineRuntime engine)
            outage.Apply(engine, _runners, _agent.Now);
    }

    /// <summary>Tells the managers that tasks here take no new connections, until <see cref="Stay"/>.</summary>
    /// <returns>false when nobody sends them any</returns>
    public bool LeaveRotation(string reason)
    {
        _outbox.ErrorOfAll = reason;
        var serving = _runners.Records().Where(LocalPorts.MayServe).ToArray();
        foreach (var task in serving)
            _outbox.Put(task.TaskId, task.Status);
        return serving.Length > 0;
    }

    /// <summary>The next session tells how tasks really are.</summary>
    public void Stay() => _outbox.ErrorOfAll = "";

    /// <summary>Stops and removes every task; completes when nothing is left.</summary>
    /// <exception cref="RuntimeException">the runtime does not answer; the tasks are stopped when it does</exception>
    public async Task StopAllAsync(CancellationToken ct)
    {
        Volatile.Write(ref _knowsAll, true);
        foreach (var runner in _runners.All())
            Drop(runner.TaskId);
        try
        {
            while (await _directory.ListAsync(ct) is { Count: > 0 } left)
            {
                Compare(left);
                await _runners.WhenEmptyAsync(ct);
            }
            await _runners.WhenEmptyAsync(ct);
        }
        catch (OperationCanceledException)
        {
            foreach (var (task, seen) in _runners.All().Select(runner => runner.View))
                LogRemaining(task.TaskId.Value, TaskStepper.Next(task, seen, _agent.Now), task.Failures);
            throw;
        }
    }

    /// <summary>Stops every task within its grace period, and completes when the managers know of that.</summary>
    public async Task EndWithHostAsync(CancellationToken ct)
    {
        while (true)
        {
            // Repeated, because an assignment may still arrive.
            var running = _runners.All().Where(runner => !runner.View.Task.Status.State.IsTerminal()).ToArray();
            if (running.Length == 0)
                break;
            foreach (var runner in running.Where(runner => runner.View.Task.Assignment.Desired < TaskState.Shutdown))
                runner.EndWithHost();
            await Task.Delay(ShutdownPoll, _agent.Clock, ct);
        }
        for (var start = _agent.Clock.GetTimestamp();
            !_outbox.IsEmpty && _agent.Clock.GetElapsedTime(start) < ReceiptLimit;)
            await Task.Delay(ShutdownPoll, _agent.Clock, ct);
    }

    /// <summary>The runtime answers again: everything may have changed meanwhile.</summary>
    public void Recover()
    {
        foreach (var runner in _runners.All())
        {
            runner.Retry();
            runner.Hint();
        }
        _sweep.Set();
    }

    public void Dispose() => _runners.Dispose();

    private IEnumerable<TaskId> NotIn(AssignmentSet complete)
    {
        var wanted = complete.Put.Select(task => task.TaskId).ToHashSet();
        return _runners.All().Select(runner => runner.TaskId).Where(task => !wanted.Contains(task));
    }

    private void Drop(TaskId task)
    {
        _runners.Find(task)?.Drop();
        _outbox.Forget(task);
    }

    private async Task WatchAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                await foreach (var hint in _agent.Runtime.WatchAsync(ct))
                    Heed(hint);
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                LogWatchFailed(e);
            }
            await Task.Delay(RetryDelay, _agent.Clock, ct);
            Heed(new RuntimeEvent(null));
        }
    }

    /// <summary>After lost events, every task is inspected: a listing does not show a restarted container.</summary>
    private void Heed(RuntimeEvent hint)
    {
        if (hint.ContainerId is null)
            _sweep.Set();
        foreach (var runner in _runners.All())
        {
            if (hint.ContainerId is null || runner.View.Task.HasContainer(hint.ContainerId))
                runner.Hint();
        }
    }

    private async Task SweepAsync(CancellationToken ct)
    {
        while (true)
        {
            await _sweep.WaitAsync(_agent.Options.SweepInterval, ct);
            try
            {
                // Read first: only then has the comparison given every remaining container a runner.
                var knowsAll = Volatile.Read(ref _knowsAll);
                Compare(await _directory.ListAsync(ct));
                if (knowsAll)
                    await _runners.Scratch.KeepOnlyAsync(task => _runners.Find(task) is not null, ct);
            }
            catch (RuntimeException e)
            {
                LogSweepFailed(e.Message);
                ListFailed();
                await Task.Delay(RetryDelay, _agent.Clock, ct);
            }
        }
    }

    /// <summary>
    /// A listing is older than what runners know, so it never says what is the case: where it differs, the runner
    /// looks.
    /// </summary>
    private void Compare(IReadOnlyList<ContainerObservation> listed)
    {
        var containers = listed.ToLookup(container => container.TaskId);
        var doubles = ImmutableArray.CreateBuilder<TaskCopy>();
        foreach (var runner in _runners.All())
        {
            var (task, seen) = runner.View;
            var others = containers[runner.TaskId]
                .ToLookup(container => task.IsOwn(container) || task.HasMember(container));
            if (task.IsPod
                ? !task.Status.State.IsTerminal() || others[true].Any(own => own.State == ContainerState.Running)
                : seen.DiffersFrom(others[true].FirstOrDefault()))
                runner.Hint();
            doubles.AddRange(others[false].Where(container => container.State == ContainerState.Running)
                .Select(container => new TaskCopy(task, container.ContainerId)));
        }
        _doubles.Take(doubles.DrainToImmutable());
        if (!Volatile.Read(ref _knowsAll))
            return;
        foreach (var container in listed.Where(container => _runners.Find(container.TaskId) is null))
        {
            LogLeftover(container.ContainerId, container.TaskId.Value);
            _runners.CleanUp(container, isPod: containers[container.TaskId].Any(other => other.Member.Length > 0));
        }
    }

    [LoggerMessage(Level = LogLevel.Information,
        Message = "resumed {Tasks} tasks from an earlier run; the runtime has {Containers} containers of this cluster")]
    private partial void LogRestored(int tasks, int containers);

    [LoggerMessage(Level = LogLevel.Error, Message = "cannot renew the service account token of a task")]
    private partial void LogTokenNotRenewed(Exception e);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot list the runtime's containers yet")]
    private partial void LogNoList(Exception e);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "task {Task} is still on this node after {Failures} failed attempts; the next step is {Step}")]
    private partial void LogRemaining(string task, Step step, int failures);

    [LoggerMessage(Level = LogLevel.Error, Message = "the runtime's event stream has stopped, reconnecting")]
    private partial void LogWatchFailed(Exception e);

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot list the runtime's containers: {Error}")]
    private partial void LogSweepFailed(string error);

    [LoggerMessage(Level = LogLevel.Information,
        Message = "removing container {Container} of task {Task}: it is not assigned to this node")]
    private partial void LogLeftover(string container, string task);
}
