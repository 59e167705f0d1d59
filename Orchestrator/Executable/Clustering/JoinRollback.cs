using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Clustering;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Executable.Clustering;

/// <summary>
/// Undoes in the cluster what a join had done there before it failed: the node, and its place in the managers' group.
/// </summary>
/// <param name="managers"><c>ip:port</c></param>
internal sealed partial class JoinRollback(
    LiveIdentity identity, IReadOnlyList<string> managers, HostContext context, ILogger logger) : IAsyncDisposable
{
    /// <summary>For all of it. Who is not heard must be removed by hand.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>Stopped only when the others have let it go: its vote may be needed for that.</summary>
    public RunningManager? Manager { private get; set; }

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(Limit, context.Time);
        var why = "no leader responded in time";
        try
        {
            foreach (var manager in managers)
            {
                if (await ProblemAsync(manager, limit.Token) is { } problem)
                {
                    why = problem;
                    continue;
                }
                why = "the managers did not remove it in time";
                await UntilNoMemberAsync(limit.Token);
                return;
            }
        }
        catch (OperationCanceledException)
        {
            // The time is up.
        }
        finally
        {
            if (Manager is not null)
                await Manager.DisposeAsync();
        }
        LogStays(logger, identity.Current.NodeId.Value, why);
    }

    private async Task<string?> ProblemAsync(string manager, CancellationToken ct)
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

    private async Task UntilNoMemberAsync(CancellationToken ct)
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
