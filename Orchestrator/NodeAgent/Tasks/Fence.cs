using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Runs exclusive tasks only while the managers surely know of them: they start when a manager that leads has answered,
/// and are stopped when none has for the time of the lease.
/// </summary>
internal sealed partial class Fence(AgentContext agent, RunnerTable runners, ManagerLease lease)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private static readonly string Reason =
        $"stopped by its node: no manager was reachable for {Exclusiveness.Lease.TotalSeconds:0} s";

    private readonly ConcurrentDictionary<TaskId, Assignment> _held = new();
    private readonly Signal _changed = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.Fence");

    /// <summary>Told when managers are to be asked from now on.</summary>
    public Action Asks { get; set; } = static () => { };

    /// <summary>
    /// What the runners are told for now: an exclusive task is prepared, and waits for an answer. <see cref="Look"/>
    /// comes next.
    /// </summary>
    public AssignmentSet Hold(AssignmentSet set) => set.Put.Any(IsToRun) || !_held.IsEmpty
        ? set with { Put = [.. set.Put.Select(Hold)] }
        : set;

    /// <summary>There are other tasks than before.</summary>
    public void Look() => _changed.Set();

    /// <summary>A manager that leads has answered.</summary>
    public void Release()
    {
        foreach (var task in _held.Keys)
            if (_held.TryRemove(task, out var wanted))
                runners.Find(task)?.Assign(wanted);
        Look();
    }

    private Assignment Hold(Assignment wanted)
    {
        _held.TryRemove(wanted.TaskId, out _);
        if (!IsToRun(wanted) || wanted.Known.State.IsTerminal() || !lease.IsOver)
            return wanted;
        _held[wanted.TaskId] = wanted;
        return wanted with { Desired = TaskState.Ready };
    }

    /// <summary>Until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var files = new ExclusiveTaskFiles(agent.Options.DataDirectory, _log);
        while (true)
        {
            files.Save(runners.All().Select(runner => runner.View.Task));
            var running = runners.All().Where(runner => IsExclusive(runner.View.Task)).ToArray();
            if (lease.Need(running.Length > 0 || !_held.IsEmpty))
                Asks();
            if (running.Length > 0 && lease.IsOver)
                foreach (var runner in running)
                {
                    LogFenced(runner.TaskId.Value);
                    runner.Fence(Reason);
                }
            if (running.Length > 0)
                await _changed.WaitAsync(Pause, ct);
            else
                await _changed.WaitAsync(ct);
        }
    }

    private static bool IsExclusive(TaskRecord task) => task is { Dropped: false, Fenced.Length: 0 }
        && !task.Status.State.IsTerminal()
        // What was written down before a crash may be older than what was done.
        && (IsToRun(task.Assignment)
            || (task.Status.State >= TaskState.Starting
                && ServiceOptions.Exclusive.Read(task.Assignment.ServiceLabels)));

    private static bool IsToRun(Assignment wanted) => wanted.Desired is > TaskState.Ready and <= TaskState.Complete
        && ServiceOptions.Exclusive.Read(wanted.ServiceLabels);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "stopping exclusive task {Task}: no leader has responded, and another node may take over the task")]
    private partial void LogFenced(string task);
}
