using Microsoft.Extensions.Logging;
using Orchestrator.Contracts;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Clustering;

/// <summary>Before a node leaves its cluster: leaves Raft, closes the gateway, and stops the tasks, which would run
/// unmanaged.</summary>
internal sealed partial class LeaveSteps(HostContext context, ILogger logger)
{
    private static readonly TimeSpan StopTasksTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Shorter than the client's timeout, so that a forced leave still gets a response.</summary>
    private static readonly TimeSpan ForcedStopTimeout = TimeSpan.FromSeconds(20);

    /// <summary>WebSockets and streams never end by themselves.</summary>
    private static readonly TimeSpan OpenRequestsTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan ForcedRequestsTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LeaveNetworksTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The time for the other managers to commit the demotion.</summary>
    private static readonly TimeSpan StepDownTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The time for the removal that follows. By default, the leader notices a hung disk sooner.</summary>
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(20);

    /// <summary>The retry delay after an update conflict, or while there is no leader.</summary>
    private static readonly TimeSpan StepDownRetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>Call it while the node has its session: the other nodes route responses only to a member.</summary>
    /// <param name="force">do not wait for load balancers, and only briefly for requests</param>
    public async Task CloseGatewayAsync(RunningNode current, bool force, CancellationToken ct)
    {
        try
        {
            if (!force)
                await current.Network.LeaveLoadBalancersAsync(ct);
            var timeout = force ? ForcedRequestsTimeout : OpenRequestsTimeout;
            if (await current.Network.CloseProxyAsync(timeout, ct) is > 0 and var open)
                LogConnectionsLeft(logger, open, timeout.TotalSeconds);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            throw ApiException.Unavailable("the daemon is stopping: this node has not left its cluster");
        }
        catch (Exception exception) when (exception is NetworkException or IOException or UnauthorizedAccessException)
        {
            LogGatewayNotClosed(logger, exception.Message);
        }
    }

    /// <param name="force">continue even if some tasks cannot be stopped</param>
    /// <exception cref="ApiException">the tasks could not be stopped; the node stays in the cluster</exception>
    public async Task StopTasksAsync(RunningNode current, bool force, CancellationToken ct)
    {
        var timeout = force ? ForcedStopTimeout : StopTasksTimeout;
        using var limit = new Deadline(timeout, context.Time, ct);
        try
        {
            await current.Agent.StopAllTasksAsync(limit.Token);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            throw ApiException.Unavailable("the daemon is stopping: this node has not left its cluster");
        }
        catch (Exception exception) when (exception is RuntimeException or OperationCanceledException)
        {
            var why = exception is RuntimeException
                ? exception.Message
                : $"they did not stop within {timeout.TotalSeconds:0} s";
            if (force)
            {
                LogTasksLeft(logger, why);
                return;
            }
            current.Agent.ResumeSessions();
            current.Network.ReopenProxy();
            throw ApiException.Unavailable($"this node's tasks could not be stopped: {why}; the node stays in the "
                + "cluster. Start the engine again, or use --force to leave the tasks running");
        }
    }

    /// <summary>For a locked manager, which has no agent: removes its tasks and networks through the runtime.</summary>
    public async Task RemoveTasksAsync(StoredNode state, CancellationToken ct)
    {
        using var network = RunningNode.NetworkOf(state, context);
        await using var runtime = RuntimeFactory.Create(state, context, network);
        using var limit = new Deadline(ForcedStopTimeout, context.Time, ct);
        try
        {
            await Task.WhenAll((await runtime.ListAsync(limit.Token)).Select(async task =>
            {
                await runtime.StopAsync(task.ContainerId, ForcedStopTimeout / 2, limit.Token);
                await runtime.RemoveAsync(task.ContainerId, limit.Token);
            }));
            await runtime.ReconcileNetworksAsync([], limit.Token);
            var scratch = new ScratchVolumes(context.Paths.Agent);
            foreach (var task in scratch.Tasks)
                await scratch.DeleteAsync(task, limit.Token);
            DurableFile.DeleteDirectory(HostMemory.Find(context.Options.DataDirectory));
        }
        catch (Exception exception) when (exception is RuntimeException or OperationCanceledException or IOException
            or UnauthorizedAccessException)
        {
            LogTasksLeft(logger, exception.Message);
        }
        await LeaveNetworksAsync(network.RemoveAsync);
    }

    /// <summary>Best effort: failures are logged and do not prevent the node from leaving.</summary>
    public async Task LeaveNetworksAsync(Func<CancellationToken, Task> leave)
    {
        using var limit = new CancellationTokenSource(LeaveNetworksTimeout, context.Time);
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

    /// <summary>A dead member would cost Raft fault tolerance. Times out, so as not to block a forced leave.</summary>
    /// <exception cref="ApiException">the cluster has a quorum, and would lose it</exception>
    public async Task StepDownAsync(ManagerContext manager, ManagerReplica replica, CancellationToken ct)
    {
        using var deadline = new Deadline(StepDownTimeout, context.Time, ct);
        var why = "the other managers did not commit its demotion in time";
        try
        {
            while (await TryDemoteAsync(manager, replica, deadline.Token) is { } problem)
            {
                why = problem;
                await Task.Delay(StepDownRetryDelay, context.Time, deadline.Token);
            }
            why = "the other managers did not commit its removal in time";
            using var removal = new Deadline(RemovalTimeout, context.Time, ct);
            await AwaitRemovalAsync(manager, replica, removal.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            LogStaysMember(logger, why);
        }
    }

    /// <summary>The demotion may be the first change that a hung disk fails to store. It is then taken back.</summary>
    /// <exception cref="ApiException">the cluster would lose its quorum</exception>
    private static async Task AwaitRemovalAsync(ManagerContext manager, ManagerReplica replica, CancellationToken ct)
    {
        var self = replica.Node.Status.Membership.Find(replica.Node.Status.Self)?.Node ?? "";
        while (await replica.Node.WaitAsync(ManagerReplica.IsRemoved, StepDownRetryDelay, ct) == WaitResult.TimedOut)
        {
            // Without a leader, as during a transfer, the view of the other managers is not reliable.
            if (manager.Group.Status.Leader is not null && manager.Store.Current.Node(new NodeId(self)) is { } row
                && QuorumLossWithout(manager, row.Id) is { } refusal && await TryPromoteAsync(manager, row, ct))
                throw refusal;
        }
    }

    private static async Task<bool> TryPromoteAsync(ManagerContext manager, Node row, CancellationToken ct)
    {
        try
        {
            await SetRoleAsync(manager, row, NodeRole.Manager, ct);
            return true;
        }
        catch (Exception e) when (e is ProposalException or ApiException)
        {
            return false;
        }
    }

    /// <returns>the reason why the demotion was not stored; null on success</returns>
    private static async Task<string?> TryDemoteAsync(
        ManagerContext manager, ManagerReplica replica, CancellationToken ct)
    {
        try
        {
            await manager.Proposer.ReadBarrierAsync(ct);
            var self = replica.Node.Status.Membership.Find(replica.Node.Status.Self)?.Node ?? "";
            if (manager.Store.Current.Node(new NodeId(self)) is not { } row)
                return "it has not finished joining the group";
            if (QuorumLossWithout(manager, row.Id) is { } refusal)
                throw refusal;
            await SetRoleAsync(manager, row, NodeRole.Worker, ct);
            return null;
        }
        catch (Exception e) when (e is ProposalException or ApiException { Code: not ErrorCodes.InUse })
        {
            return e.Message;
        }
    }

    private static Task SetRoleAsync(ManagerContext manager, Node row, NodeRole role, CancellationToken ct) =>
        NodeWrites.UpdateAsync(
            manager, new NodeVersion(row.Id.Value, row.Meta.Version), row.Spec with { Role = role }, force: true, ct);

    private static ApiException? QuorumLossWithout(ManagerContext manager, NodeId self)
    {
        var voters = RemainingVoters.Of(manager.Group.Status, member => member.Node != self);
        return voters is { All: > 0, FaultTolerance: < 0 }
            ? ApiException.Conflict($"the cluster would lose its quorum without this manager. {voters.Text}Bring "
                + "the unreachable managers back, or first remove them: swarmnet node rm --force NODE",
                ErrorCodes.InUse)
            : null;
    }

    /// <summary>For a node that was removed from the cluster. Never forces, because no user has requested it.</summary>
    public async Task<bool> TryStopTasksAsync(RunningNode removed, CancellationToken ct)
    {
        try
        {
            await StopTasksAsync(removed, force: false, ct);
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

    [LoggerMessage(LogLevel.Warning, "closing {Count} connections of the gateway that are still open after {Time} s")]
    private static partial void LogConnectionsLeft(ILogger logger, int count, double time);

    [LoggerMessage(LogLevel.Warning, "cannot wait for the gateway's requests: {Reason}")]
    private static partial void LogGatewayNotClosed(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Warning, "tasks were left running: {Reason}")]
    private static partial void LogTasksLeft(ILogger logger, string reason);
}
