namespace Orchestrator.Manager.Clustering;

/// <summary>This host could not join the Raft group. The message is for the user.</summary>
internal sealed class GroupException(GroupFailure failure, string message) : Exception(message)
{
    public GroupFailure Failure { get; } = failure;
}

internal enum GroupFailure
{
    NoLeader,

    /// <summary>The leader rejected the request; retries fail until the cause is fixed.</summary>
    Rejected,

    /// <summary>This member was removed permanently. The host may rejoin as a new member.</summary>
    Removed,
}
