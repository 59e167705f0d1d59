using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Runs exclusive tasks (never two per slot) only while the node has a lease from the leader. Their start is held back
/// until the leader responds, and they are fenced (stopped) when the lease expires, as another node may then take over.
/// </summary>
internal sealed partial class Fence(AgentContext agent, RunnerTable runners, ManagerLease lease)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    private static readonly string Reason =
        $"stopped by its node: no manager was reachable for {ExclusiveServices.Lease.TotalSeconds:0} s";

    private readonly ConcurrentDictionary<TaskId, Assignment> _held = new();
    private readonly Signal _changed = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.Fence");

    public Action OnLeaseNeeded { get; set; } = static () => { };

    /// <summary>Without a lease, keeps exclusive tasks Ready. Apply the result, then <see cref="Check"/>.</summary>
    public AssignmentSet Hold(AssignmentSet set) => set.Put.Any(IsExclusiveToRun) || !_held.IsEmpty
        ? set with { Put = [.. set.Put.Select(Hold)] }
        : set;

    public void Check() => _changed.Set();

    /// <summary>Starts the held tasks after the lease was renewed, except those deleted meanwhile.</summary>
    public void StartHeldTasks()
    {
        foreach (var task in _held.Keys)
            if (_held.TryRemove(task, out var assigned) && runners.Find(task) is { View.Task.IsDeleted: false } runner)
                runner.Assign(assigned);
        Check();
    }

    private Assignment Hold(Assignment assigned)
    {
        _held.TryRemove(assigned.TaskId, out _);
        if (!IsExclusiveToRun(assigned) || assigned.StoredStatus.State.IsTerminal() || !lease.IsExpired)
            return assigned;
        _held[assigned.TaskId] = assigned;
        return assigned with { Desired = TaskState.Ready };
    }

    public async Task RunAsync(CancellationToken ct)
    {
        var files = new ExclusiveTaskFiles(agent.Options.DataDirectory, _log);
        while (true)
        {
            files.Save(runners.Records());
            var running = runners.All().Where(runner => NeedsLease(runner.View.Task)).ToArray();
            if (lease.SetNeeded(running.Length > 0 || !_held.IsEmpty))
                OnLeaseNeeded();
            if (running.Length > 0 && lease.IsExpired)
                foreach (var runner in running)
                {
                    LogFenced(runner.TaskId.Value);
                    runner.Fence(Reason);
                }
            if (running.Length > 0)
                await _changed.WaitAsync(CheckInterval, ct);
            else
                await _changed.WaitAsync(ct);
        }
    }

    /// <summary>The task is exclusive and may be running, and is neither deleted nor fenced yet.</summary>
    private static bool NeedsLease(TaskRecord task) => task is { IsDeleted: false, Fenced.Length: 0 }
        && !task.Status.State.IsTerminal()
        // After a crash, the saved state may lag behind the actual state.
        && (IsExclusiveToRun(task.Assignment) || (task.Status.State >= TaskState.Starting && task.IsExclusive()));

    private static bool IsExclusiveToRun(Assignment assigned) =>
        assigned.Desired is > TaskState.Ready and <= TaskState.Complete
        && ServiceOptions.Exclusive.Read(assigned.ServiceLabels);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "stopping exclusive task {Task}: no leader has responded, and another node may take over the task")]
    private partial void LogFenced(string task);
}
