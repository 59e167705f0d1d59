using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.Sessions;

/// <summary>Serves requests while this manager is the leader; otherwise rejects them with a leader hint.</summary>
/// <param name="leading">the dispatcher of this leadership; null while this manager does not lead</param>
/// <param name="leaderAddress"><c>ip:port</c> of another manager that leads; empty when none is known</param>
internal sealed class LeaderGate(Func<Dispatcher?> leading, Func<string> leaderAddress)
{
    /// <param name="handle">its token is cancelled when the client disconnects or leadership is lost</param>
    /// <exception cref="RejectedException">this manager is not, or is no longer, the leader</exception>
    public async Task ServeAsync(HttpContext context, Func<Dispatcher, CancellationToken, Task> handle)
    {
        var aborted = context.RequestAborted;
        if (leading() is not { Lifetime.IsCancellationRequested: false } dispatcher)
            throw NotLeader();
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(aborted, dispatcher.Lifetime);
        try
        {
            await handle(dispatcher, linked.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or ProposalException
            && dispatcher.Lifetime.IsCancellationRequested && !aborted.IsCancellationRequested)
        {
            throw NotLeader();
        }
    }

    private RejectedException NotLeader()
    {
        var leader = leaderAddress();
        return new RejectedException(
            StatusCodes.Status503ServiceUnavailable,
            "this manager is not the leader: " + (leader.Length > 0
                ? $"the leader is at {leader}"
                : "try another manager, or retry in a moment"))
        {
            Leader = leader,
        };
    }
}
