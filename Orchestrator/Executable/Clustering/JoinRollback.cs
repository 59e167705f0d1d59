using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Clustering;

/// <summary>Rolls back a failed join: removes the new node from the cluster and from the Raft group.</summary>
/// <param name="managers"><c>ip:port</c></param>
internal sealed partial class JoinRollback(
    LiveIdentity identity, IReadOnlyList<string> managers, HostContext context, ILogger logger) : IAsyncDisposable
{
    /// <summary>The timeout of the whole rollback. If it expires, the node must be removed manually.</summary>
    private static readonly TimeSpan RollbackTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Stopped only after the Raft group has removed it, because the removal may need its vote.</summary>
    public RunningManager? Manager { private get; set; }

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(RollbackTimeout, context.Time);
        var why = "no leader responded in time";
        try
        {
            foreach (var manager in managers)
            {
                if (await TryWithdrawAsync(manager, limit.Token) is { } problem)
                {
                    why = problem;
                    continue;
                }
                why = "the managers did not remove it in time";
                await WaitForRemovalAsync(limit.Token);
                return;
            }
        }
        catch (OperationCanceledException)
        {
            // The timeout is logged below.
        }
        finally
        {
            if (Manager is not null)
                await Manager.DisposeAsync();
        }
        LogStays(logger, identity.Current.NodeId.Value, why);
    }

    private async Task<string?> TryWithdrawAsync(string manager, CancellationToken ct)
    {
        try
        {
            await new JoinClient(context.Time).WithdrawAsync(manager, identity, ct);
            return null;
        }
        catch (JoinException e)
        {
            return e.Message;
        }
    }

    private async Task WaitForRemovalAsync(CancellationToken ct)
    {
        if (Manager is null)
            return;
        await foreach (var status in Manager.Role.Node.WatchAsync(ct))
            if (status.IsRemoved || status.Membership.Find(status.Self) is null)
                return;
    }

    [LoggerMessage(LogLevel.Warning, "this host could not join, but the cluster still lists it as node {Node}: "
        + "{Why}. Remove it on a manager: swarmnet node demote, then swarmnet node rm")]
    private static partial void LogStays(ILogger logger, string node, string why);
}
