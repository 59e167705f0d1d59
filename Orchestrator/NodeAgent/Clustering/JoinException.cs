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
    WrongToken,

    WrongCluster,

    Unreachable,

    NotAManager,

    Clock,

    /// <summary>The manager is temporarily unavailable, because the cluster has no leader.</summary>
    Unavailable,

    Rejected,
}
