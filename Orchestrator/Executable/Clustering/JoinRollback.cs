using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Clustering;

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
                try
                {
                    await new JoinClient(context.Time).WithdrawAsync(manager, identity, limit.Token);
                }
                catch (JoinException e)
                {
                    why = e.Message;
                    continue;
                }
                why = "the managers did not remove it in time";
                if (Manager is not null)
                    await Manager.Replica.WaitForRemovalAsync(limit.Token);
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
        LogStillListed(logger, identity.Current.NodeId.Value, why);
    }

    [LoggerMessage(LogLevel.Warning, "this host could not join, but the cluster still lists it as node {Node}: "
        + "{Why}. Remove it on a manager: swarmnet node demote, then swarmnet node rm")]
    private static partial void LogStillListed(ILogger logger, string node, string why);
}
