using Orchestrator.Control;

namespace Orchestrator.Manager.Sessions;

/// <summary>Collects the <see cref="NodeReports"/> of one leadership term. Thread-safe.</summary>
internal sealed class StatusConfirmations(DispatchingContext context, SessionTable sessions)
{
    /// <summary>An API request is not held up for longer by a node that does not respond.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    private readonly DateTimeOffset _termStart = context.Now;
    private ImmutableDictionary<string, DateTimeOffset> _until = ImmutableDictionary<string, DateTimeOffset>.Empty;
    private TaskCompletionSource _confirmed = NewSignal();

    public NodeReports Current => new(Volatile.Read(ref _until), Request) { TermStart = _termStart };

    public void Confirm(NodeSession session)
    {
        if (session.StatusRequests.Close() is not { } time)
            return;
        ImmutableInterlocked.AddOrUpdate(ref _until, session.Node.Value, time, (_, _) => time);
        Interlocked.Exchange(ref _confirmed, NewSignal()).TrySetResult();
        if (session.StatusRequests.IsDue)
            session.Wake();
    }

    /// <param name="nodes">are first asked for a confirmation, which is awaited briefly</param>
    public async Task<LeaderView> ReadAsync(ImmutableArray<NodeId> nodes, CancellationToken ct)
    {
        if (!nodes.IsEmpty)
            await RefreshAsync(nodes, ct);
        var until = Volatile.Read(ref _until);
        return new(context.Now, context.Store.Current.Index, until) { TermStart = _termStart };
    }

    private async Task RefreshAsync(ImmutableArray<NodeId> nodes, CancellationToken ct)
    {
        var start = context.Now;
        using var deadline = new Deadline(MaxWait, context.Time, ct);
        foreach (var node in nodes)
            Request(node);
        for (var done = 0; done < nodes.Length && !deadline.HasExpired;)
        {
            var confirmed = Volatile.Read(ref _confirmed).Task; // read first, so that no confirmation is missed
            if (Volatile.Read(ref _until).GetValueOrDefault(nodes[done].Value) >= start)
                done++;
            else
                await confirmed.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A node without a session gets a request when it connects.</summary>
    private void Request(NodeId node)
    {
        if (sessions.Find(node) is not { } session)
            return;
        session.StatusRequests.Want();
        if (session.StatusRequests.IsDue)
            session.Wake();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>The leader's clock and <see cref="NodeReports"/>, with which every manager reaches the leader's verdicts.
/// </summary>
/// <param name="Index">the confirmations hold for the states from this one on</param>
public sealed record LeaderView(
    DateTimeOffset Now, ulong Index, IReadOnlyDictionary<string, DateTimeOffset> ConfirmedUntil)
{
    public DateTimeOffset TermStart { get; init; }
}
