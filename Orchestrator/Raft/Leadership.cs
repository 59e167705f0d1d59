namespace Orchestrator.Raft;

/// <summary>
/// One period of this member's leadership, within which all leader decisions are made. It begins once all earlier
/// commits are applied locally, and ends before any entry of a later term is applied.
/// </summary>
public sealed class Leadership : IDisposable
{
    private readonly CancellationTokenSource _lost = new();

    internal Leadership(ulong term)
    {
        Term = term;
        Lost = _lost.Token;
    }

    /// <summary>Commands proposed for this term have no effect in any other (fencing).</summary>
    public ulong Term { get; }

    public CancellationToken Lost { get; }

    /// <summary>For logging; final once <see cref="Lost"/> is cancelled.</summary>
    public string EndReason { get; internal set; } = "it is stopping";

    /// <summary>Cancels the token immediately. The task completes when all its callbacks have run.</summary>
    internal async Task EndAsync()
    {
        await _lost.CancelAsync();
        Dispose();
    }

    public void Dispose() => _lost.Dispose();
}
