using Microsoft.Extensions.Logging;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Clustering;

/// <summary>
/// What a node does before it leaves its cluster: out of the managers' group, and an end of its tasks, which nobody
/// would ever stop afterwards.
/// </summary>
internal sealed partial class Departure(HostContext context, ILogger logger)
{
    private static readonly TimeSpan StopTasksLimit = TimeSpan.FromSeconds(60);

    /// <summary>Whoever forces it waits for an answer: shorter than a client's patience.</summary>
    private static readonly TimeSpan ForcedStopLimit = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan LeaveNetworksLimit = TimeSpan.FromSeconds(15);

    /// <summary>For the other managers to agree.</summary>
    private static readonly TimeSpan StepDownLimit = TimeSpan.FromSeconds(5);

    /// <summary>Between two tries: somebody else has changed the row, or there is no leader now.</summary>
    private static readonly TimeSpan StepDownPause = TimeSpan.FromMilliseconds(200);

    /// <param name="force">goes on when some could not be stopped</param>
    /// <exception cref="ApiException">they could not be stopped: the node stays, and so do they</exception>
    public async Task StopTasksAsync(RunningNode current, bool force, CancellationToken ct)
    {
        var patience = force ? ForcedStopLimit : StopTasksLimit;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ct);
        limit.CancelAfter(patience);
        try
        {
            await current.StopTasksAsync(limit.Token);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            throw ApiException.Unavailable("the daemon is stopping: this node has not left its cluster");
        }
        catch (Exception exception) when (exception is RuntimeException or OperationCanceledException)
        {
            var why = exception is RuntimeException
                ? exception.Message
                : $"they did not stop within {patience.TotalSeconds:0} s";
            if (force)
            {
                LogTasksLeft(logger, why);
                return;
            }
            current.ResumeSessions();
            throw ApiException.Unavailable($"this node's tasks could not be stopped: {why}; the node stays in the "
                + "cluster. Start the engine again, or use --force to leave the tasks running");
        }
    }

    /// <summary>For a locked manager, which has no agent: removes its tasks and networks through the runtime.</summary>
    public async Task RemoveTasksAsync(StoredNode state, CancellationToken ct)
    {
        using var network = RunningNode.NetworkOf(state, context);
        await using var runtime = RuntimeFactory.Create(
            state.Runtime, new ClusterId(state.ClusterId), context, network);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ct);
        limit.CancelAfter(ForcedStopLimit);
        try
        {
            await Task.WhenAll((await runtime.ListAsync(limit.Token)).Select(async task =>
            {
                await runtime.StopAsync(task.ContainerId, ForcedStopLimit / 2, limit.Token);
                await runtime.RemoveAsync(task.ContainerId, limit.Token);
            }));
            await runtime.KeepNetworksAsync([], limit.Token);
            var scratch = new ScratchVolumes(new DataPaths(context.Options.DataDirectory).Agent);
            foreach (var task in scratch.Tasks)
                await scratch.DeleteAsync(task, limit.Token);
            if (HostMemory.Find(context.Options.DataDirectory) is var secrets && Directory.Exists(secrets))
                Directory.Delete(secrets, recursive: true);
        }
        catch (Exception exception) when (exception is RuntimeException or OperationCanceledException or IOException
            or UnauthorizedAccessException)
        {
            LogTasksLeft(logger, exception.Message);
        }
        await LeaveNetworksAsync(network.RemoveAsync);
    }

    /// <summary>What cannot be removed stays and is named: a node that leaves is none any more all the same.</summary>
    public async Task LeaveNetworksAsync(Func<CancellationToken, Task> leave)
    {
        using var limit = new CancellationTokenSource(LeaveNetworksLimit, context.Time);
        try
        {
            await leave(limit.Token);
        }
        catch (Exception exception) when (exception is NetworkException or RuntimeException or IOException
            or UnauthorizedAccessException or OperationCanceledException)
        {
            LogNetworksLeft(logger, exception.Message);
        }
    }

    /// <summary>
    /// Out of the group before the host goes: a member that never answers again would cost the others their margin.
    /// Tried for a while only, since whoever leaves by force has a reason.
    /// </summary>
    public async Task StepDownAsync(ManagerContext manager, ManagerReplica role, CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(StepDownLimit, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        var why = "the other managers did not commit its removal in time";
        try
        {
            while (await ProblemAsync(manager, role, either.Token) is { } problem)
            {
                why = problem;
                await Task.Delay(StepDownPause, context.Time, either.Token);
            }
            await foreach (var status in role.Node.WatchAsync(either.Token))
                if (status.IsRemoved || status.Membership.Find(status.Self) is null)
                    return;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            LogStaysMember(logger, why);
        }
    }

    /// <returns>why the wish for another role is not written; null when it is</returns>
    private static async Task<string?> ProblemAsync(ManagerContext manager, ManagerReplica role, CancellationToken ct)
    {
        try
        {
            await manager.Proposer.ReadBarrierAsync(ct);
            var self = role.Node.Status.Membership.Find(role.Node.Status.Self)?.Node ?? "";
            if (manager.Store.Current.Node(new NodeId(self)) is not { } row)
                return "it has not finished joining the group";
            await NodeWrites.UpdateAsync(
                manager, new NodeVersion(self, row.Meta.Version), row.Spec with { Role = NodeRole.Worker }, force: true,
                ct);
            return null;
        }
        catch (Exception e) when (e is ApiException or ProposalException)
        {
            return e.Message;
        }
    }

    /// <summary>For a node that was taken out: there is nobody to ask whether it may leave them.</summary>
    /// <returns>false when they could not be stopped now</returns>
    public async Task<bool> TryStopTasksAsync(RunningNode expelled, CancellationToken ct)
    {
        try
        {
            await StopTasksAsync(expelled, force: false, ct);
            return true;
        }
        catch (ApiException exception)
        {
            LogTasksLeft(logger, exception.Message);
            return false;
        }
    }

    [LoggerMessage(LogLevel.Warning,
        "this manager is leaving but is still a member of the Raft group: {Why}. Remove it on another manager: "
        + "swarmnet node rm --force")]
    private static partial void LogStaysMember(ILogger logger, string why);

    [LoggerMessage(LogLevel.Warning, "the cluster's networks were not fully removed from this host: {Reason}")]
    private static partial void LogNetworksLeft(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Warning, "tasks were left running: {Reason}")]
    private static partial void LogTasksLeft(ILogger logger, string reason);
}
