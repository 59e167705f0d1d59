namespace Orchestrator.NodeAgent.Clustering;

/// <summary>A host could not join, renew or leave. The message is for the user.</summary>
public sealed class JoinException(JoinFailure failure, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public JoinFailure Failure { get; } = failure;

    /// <summary>The leader hint in the rejection, as <c>ip:port</c>; empty if there is none.</summary>
    internal string Leader { get; init; } = "";
}

public enum JoinFailure
{
    /// <summary>The manager does not know the token.</summary>
    WrongToken,

    /// <summary>The manager belongs to another cluster than the token.</summary>
    WrongCluster,

    /// <summary>The connection failed or timed out.</summary>
    Unreachable,

    NotAManager,

    /// <summary>The clocks of the two hosts differ too much.</summary>
    Clock,

    /// <summary>The manager is temporarily unavailable, because the cluster has no leader.</summary>
    Unavailable,

    /// <summary>The manager rejected the request for another reason.</summary>
    Rejected,
}
