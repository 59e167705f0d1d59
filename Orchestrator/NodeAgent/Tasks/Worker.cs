using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Engines;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Runs the assigned tasks, like a kubelet, with one runner (control loop) per task. Runtime events and a
/// periodic resync only send hints, which make a runner inspect its container again.</summary>
internal sealed partial class Worker(
    AgentContext agent, RunnerTable runners, StatusOutbox outbox, ContainerLister lister) : IDisposable
{
    private static readonly TimeSpan RestoreTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShutdownPoll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AckTimeout = TimeSpan.FromSeconds(5);

    private readonly DuplicateStopper _duplicates = new(agent);
    private readonly Signal _resync = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.Worker");
    private bool _hasAllAssignments;

    /// <summary>The timestamp of the last event, assignment or failure.</summary>
    private long _lastActivity = agent.Clock.GetTimestamp();

    public Action ListFailed { get; init; } = static () => { };

    /// <summary>Restores the previous run's tasks, with their current containers if the runtime responds.</summary>
    public async Task RestoreAsync(ImmutableArray<TaskRecord> tasks, CancellationToken ct)
    {
        try
        {
            var found = await Timed.RunAsync(lister.ListAsync, RestoreTimeout, agent.Clock, ct);
            runners.Restore(tasks, found);
            LogRestored(tasks.Length, found.Count);
        }
        catch (RuntimeException e)
        {
            runners.Restore(tasks, null);
            LogListFailed(e);
        }
    }

    /// <summary>Runs until cancelled. The tasks keep running afterwards.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await Task.WhenAll(runners.RunAsync(ct), WatchAsync(ct), ResyncAsync(ct), _duplicates.RunAsync(ct));
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
        }
    }

    /// <summary>The caller has already checked the set's version.</summary>
    public void Apply(AssignmentSet set)
    {
        RecordActivity();
        foreach (var assigned in set.Put)
        {
            var task = runners.Assign(assigned);
            if (task.NeedsReport(assigned.StoredStatus, set.Complete))
                outbox.Put(task.TaskId, task.Status);
        }
        foreach (var task in set.Complete ? NotIn(set) : set.Removed)
            MarkDeleted(task);
        if (!set.Complete)
            return;
        var known = runners.All().Select(runner => runner.TaskId);
        agent.Files.RemoveAllExcept(agent.TestServer.Task is { } test ? known.Append(test) : known);
        Volatile.Write(ref _hasAllAssignments, true);
        _resync.Set();
    }

    /// <summary>Stores received secrets and configs, and resumes the tasks that wait for them.</summary>
    public void Apply(SecretOrConfigSet set)
    {
        agent.Files.Apply(set);
        foreach (var value in set.Provided)
            if (runners.Find(value.TaskId) is { View.Task.Status.State: < TaskState.Ready } waiting)
            {
                agent.Files.Apply(value);
                waiting.Retry();
            }
        if (set.Put.IsEmpty)
            return;
        foreach (var runner in runners.All().Where(runner => IsWaiting(runner.View.Task)))
            runner.Retry();

        static bool IsWaiting(TaskRecord task) => task is { Status.State: TaskState.Preparing, RetryAt: not null }
            && task.Assignment.Template.UsesFiles();
    }

    /// <summary>Renews service account tokens, and resumes the tasks that wait for their first one.</summary>
    public void Apply(TaskTokenSet set)
    {
        if (agent.Files.Apply(set) is { } failure)
            LogTokenNotRenewed(failure);
        foreach (var task in set.Tokens.Keys)
            if (runners.Find(new TaskId(task)) is { View.Task.Status.State: TaskState.Preparing } runner)
                runner.Retry();
    }

    public void Apply(EngineOutage outage)
    {
        if (agent.Runtime is IEngineRuntime engine)
            outage.Apply(engine, runners, agent.Now);
    }

    /// <summary>Until <see cref="RejoinLoadBalancing"/>, reports every running task with the reason as its error. Load
    /// balancers send no new connections to a task with an error.</summary>
    /// <param name="tasks">those to report now; null for all. Any other gets the error with its next status</param>
    /// <returns>false if none of them receives connections</returns>
    public bool LeaveLoadBalancing(string reason, HashSet<TaskId>? tasks = null)
    {
        outbox.ErrorOverride = reason;
        var serving = runners.Records()
            .Where(task => LocalPorts.MayServe(task) && tasks?.Contains(task.TaskId) != false).ToArray();
        foreach (var task in serving)
            outbox.Put(task.TaskId, task.Status);
        return serving.Length > 0;
    }

    /// <summary>Clears the error override. The next session reports the actual task statuses.</summary>
    public void RejoinLoadBalancing() => outbox.ErrorOverride = "";

    /// <summary>Stops and removes every task; completes when nothing is left.</summary>
    /// <exception cref="RuntimeException">the runtime does not respond; the tasks stop when it recovers</exception>
    public async Task StopAllAsync(CancellationToken ct)
    {
        Volatile.Write(ref _hasAllAssignments, true);
        foreach (var runner in runners.All())
            MarkDeleted(runner.TaskId);
        if (agent.TestServer.Task is { } test)
            agent.TestServer.Release(test);
        try
        {
            while (await lister.ListAsync(ct) is { Count: > 0 } remaining)
            {
                Reconcile(remaining);
                await runners.WhenEmptyAsync(ct);
            }
            await runners.WhenEmptyAsync(ct);
        }
        catch (OperationCanceledException)
        {
            foreach (var (task, observed) in runners.All().Select(runner => runner.View))
                LogRemaining(task.TaskId.Value, TaskStepper.Next(task, observed, agent.Now), task.Failures);
            throw;
        }
    }

    /// <summary>Takes each task out of load balancing and stops it within its grace period, in the
    /// <see cref="ShutdownOrder"/>. Then waits for the managers to acknowledge that.</summary>
    public async Task StopForShutdownAsync(CancellationToken ct)
    {
        var beganAt = agent.Clock.GetTimestamp();
        while (true)
        {
            // Repeated, because an assignment may still arrive.
            var running = runners.All().Where(runner => !runner.View.Task.Status.State.IsTerminal()).ToArray();
            if (running.Length == 0)
                break;
            var due = ShutdownOrder.Due(
                [.. running.Select(runner => runner.View.Task.Assignment)], agent.Clock.GetElapsedTime(beganAt));
            if (LeaveLoadBalancing(HostShutdown.Reason, due))
                await Task.Delay(TaskStepper.PropagationDelay, agent.Clock, ct);
            foreach (var runner in running.Where(runner => due.Contains(runner.TaskId)))
                runner.StopForHostShutdown();
            await Task.Delay(ShutdownPoll, agent.Clock, ct);
        }
        for (var start = agent.Clock.GetTimestamp();
            !outbox.IsEmpty && agent.Clock.GetElapsedTime(start) < AckTimeout;)
            await Task.Delay(ShutdownPoll, agent.Clock, ct);
    }

    /// <summary>Resyncs every task after the runtime has recovered.</summary>
    public void Recover()
    {
        RecordActivity();
        foreach (var runner in runners.All())
        {
            runner.Retry();
            runner.RequestInspection();
        }
        _resync.Set();
    }

    public void Dispose() => runners.Dispose();

    private IEnumerable<TaskId> NotIn(AssignmentSet complete)
    {
        var assigned = complete.Put.Select(task => task.TaskId).ToHashSet();
        return runners.All().Select(runner => runner.TaskId).Where(task => !assigned.Contains(task));
    }

    private void MarkDeleted(TaskId task)
    {
        runners.Find(task)?.MarkDeleted();
        outbox.Remove(task);
    }

    private async Task WatchAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                await foreach (var hint in agent.Runtime.WatchAsync(ct))
                    OnEvent(hint);
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                LogWatchFailed(e);
            }
            await Task.Delay(RetryDelay, agent.Clock, ct);
            OnEvent(new RuntimeEvent(null));
        }
    }

    /// <summary>After lost events, every task is inspected: a listing does not show a restarted container.</summary>
    private void OnEvent(RuntimeEvent hint)
    {
        RecordActivity();
        if (hint.ContainerId is null)
            _resync.Set();
        foreach (var runner in runners.All())
            if (hint.ContainerId is null || runner.View.Task.HasContainer(hint.ContainerId))
                runner.RequestInspection();
    }

    private void RecordActivity() => Volatile.Write(ref _lastActivity, agent.Clock.GetTimestamp());

    private async Task ResyncAsync(CancellationToken ct)
    {
        var (clock, options) = (agent.Clock, agent.Options);
        var listedAt = clock.GetTimestamp();
        while (true)
        {
            await _resync.WaitAsync(options.ResyncInterval, ct);
            // Quiet: the last listing came a full interval after the last activity, and so saw its outcome.
            var isQuiet = clock.GetElapsedTime(Volatile.Read(ref _lastActivity), listedAt) >= options.ResyncInterval;
            if (isQuiet && clock.GetElapsedTime(listedAt) < options.QuietResyncInterval)
                continue;
            listedAt = clock.GetTimestamp();
            try
            {
                // Read before reconciling: only with a complete assignment set does every container get a runner.
                var isSynced = Volatile.Read(ref _hasAllAssignments);
                var before = runners.All().Select(runner => runner.TaskId).ToArray();
                var listed = await lister.ListAsync(ct);
                // A runner that has ended during the listing has removed its container already.
                var ended = before.Where(task => runners.Find(task) is null).ToHashSet();
                Reconcile([.. listed.Where(container => !ended.Contains(container.TaskId))]);
                if (isSynced)
                    await runners.Scratch.DeleteUnknownAsync(task => runners.Find(task) is not null, ct);
            }
            catch (RuntimeException e)
            {
                LogResyncFailed(e.Message);
                RecordActivity();
                ListFailed();
                await Task.Delay(RetryDelay, agent.Clock, ct);
            }
        }
    }

    /// <summary>A listing may be older than a runner's state, so a difference only triggers an inspection.</summary>
    private void Reconcile(IReadOnlyList<ContainerObservation> listed)
    {
        var containers = listed.ToLookup(container => container.TaskId);
        var duplicates = ImmutableArray.CreateBuilder<DuplicateContainer>();
        foreach (var runner in runners.All())
        {
            var (task, observed) = runner.View;
            var labelled = containers[runner.TaskId];
            if (NeedsInspection(task, observed, labelled.Where(task.Owns)))
                runner.RequestInspection();
            duplicates.AddRange(labelled.Where(other => other.State == ContainerState.Running && !task.Owns(other))
                .Select(container => new DuplicateContainer(task, container.ContainerId)));
        }
        _duplicates.Update(duplicates.DrainToImmutable());
        if (!Volatile.Read(ref _hasAllAssignments))
            return;
        foreach (var container in listed.Where(
            container => runners.Find(container.TaskId) is null && container.TaskId != agent.TestServer.Task))
        {
            LogLeftover(container.ContainerId, container.TaskId.Value);
            runners.CleanUp(container, isPod: containers[container.TaskId].Any(other => other.NameInPod.Length > 0));
        }
    }

    private static bool NeedsInspection(
        TaskRecord task, InspectResult observed, IEnumerable<ContainerObservation> listed)
    {
        if (!task.IsPod)
            return observed.DiffersFrom(listed.FirstOrDefault());
        return !task.Status.State.IsTerminal() || listed.Any(container => container.State == ContainerState.Running);
    }

    [LoggerMessage(Level = LogLevel.Information,
        Message = "resumed {Tasks} tasks from an earlier run; the runtime has {Containers} containers of this cluster")]
    private partial void LogRestored(int tasks, int containers);

    [LoggerMessage(Level = LogLevel.Error, Message = "cannot renew the service account token of a task")]
    private partial void LogTokenNotRenewed(Exception e);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot list the runtime's containers yet")]
    private partial void LogListFailed(Exception e);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "task {Task} is still on this node after {Failures} failed attempts; the next step is {Step}")]
    private partial void LogRemaining(string task, Step step, int failures);

    [LoggerMessage(Level = LogLevel.Error, Message = "the runtime's event stream has stopped, reconnecting")]
    private partial void LogWatchFailed(Exception e);

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot list the runtime's containers: {Error}")]
    private partial void LogResyncFailed(string error);

    [LoggerMessage(Level = LogLevel.Information,
        Message = "removing container {Container} of task {Task}: it is not assigned to this node")]
    private partial void LogLeftover(string container, string task);
}
