using Microsoft.Extensions.Logging;
using Orchestrator.Runtime;

namespace Orchestrator.Agents;

/// <summary>Does the work of <see cref="Fence"/> on a locked manager, which has no agent.</summary>
/// <param name="directory">the agent's</param>
internal sealed partial class LockedFence(string directory, Func<HostUptime> uptime, TimeProvider time, ILogger log)
{
    /// <summary>For a call to the runtime, in addition to a task's stop grace period.</summary>
    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(10);

    /// <summary>A timer cannot hold every grace period.</summary>
    private static readonly TimeSpan LongestGrace = TimeSpan.FromDays(1);

    private readonly ExclusiveTaskFiles _files = new(directory, log);
    private readonly ManagerLease _lease = new(Path.Combine(directory, ManagerLease.FileName), uptime, log);
    private bool _hasFailed;

    public bool HasTasks => _files.Load().Count > 0;

    public bool IsDue => _lease.IsOver;

    /// <returns>true when no exclusive task runs any more</returns>
    public async Task<bool> TryStopAsync(IContainerRuntime runtime, CancellationToken ct)
    {
        var graces = _files.Load();
        try
        {
            using var limit = new CancellationTokenSource(CallLimit, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
            var running = (await runtime.ListAsync(either.Token))
                .Where(task => task.State == ContainerState.Running && graces.ContainsKey(task.TaskId)).ToArray();
            _files.AddFenced(running.Select(task => task.TaskId));
            await Task.WhenAll(running.Select(task => StopAsync(runtime, task, graces[task.TaskId], ct)));
            return true;
        }
        catch (Exception e) when (e is RuntimeException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            if (!_hasFailed)
                LogFailed(e.Message);
            _hasFailed = true;
            return false;
        }
    }

    private async Task StopAsync(
        IContainerRuntime runtime, ContainerObservation task, TimeSpan grace, CancellationToken ct)
    {
        LogFenced(task.TaskId.Value);
        using var limit = new CancellationTokenSource(grace < LongestGrace ? grace + CallLimit : LongestGrace, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        await runtime.StopAsync(task.ContainerId, grace, either.Token);
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "stopping exclusive task {Task}: this manager is locked, and another node may take over the task")]
    private partial void LogFenced(string task);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "cannot stop the exclusive tasks of this locked manager, retrying: {Error}")]
    private partial void LogFailed(string error);
}
