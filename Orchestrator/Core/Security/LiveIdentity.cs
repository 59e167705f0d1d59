namespace Orchestrator.Core.Security;

/// <summary>The node's current identity. A renewal replaces it, and new connections use it immediately.</summary>
public sealed class LiveIdentity(NodeIdentity first)
{
    private NodeIdentity _current = first;
    private TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes at the next replacement. Read it before <see cref="Current"/>, so none is missed.</summary>
    public Task Replaced => Volatile.Read(ref _replaced).Task;

    public NodeIdentity Current => Volatile.Read(ref _current);

    /// <remarks>The previous identity is not disposed: handshakes may still be using it.</remarks>
    public void Replace(NodeIdentity next)
    {
        Volatile.Write(ref _current, next);
        Interlocked.Exchange(ref _replaced, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }
}
