namespace Orchestrator.NodeAgent.Sessions;

/// <summary>Why a node has no session with the leader.</summary>
/// <param name="IsClone">a leader has rejected this host, because another one is connected as the same node</param>
public sealed record SessionFailure(string Manager, string Error, bool IsClone);

internal sealed class SessionStatus
{
    private readonly TaskCompletionSource _cloneCheck = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile SessionFailure? _failure;

    /// <summary>Null during a session, and before the first attempt has ended.</summary>
    public SessionFailure? Failure => _failure;

    /// <summary>Completes when a leader confirms that this host is not a clone, or no leader is reachable.</summary>
    public Task CloneCheck => _cloneCheck.Task;

    public void Connected()
    {
        _failure = null;
        _cloneCheck.TrySetResult();
    }

    public void Failed(string manager, string error, SessionException? rejection)
    {
        // A host that was rejected as a clone keeps that status while it cannot reach the leader.
        if (_failure is { IsClone: true } && rejection is not { IsClone: true })
            return;
        _failure = new SessionFailure(manager, error, rejection is { IsClone: true });
        if (rejection is not ({ IsClone: true } or { Leader.Length: > 0 })) // a redirect to the leader decides nothing
            _cloneCheck.TrySetResult();
    }
}
