using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Manager.Clustering;

/// <summary>Determines a starting manager's Raft identity, before its log is opened.</summary>
internal static class GroupStart
{
    /// <summary>Uses the member in the directory. An empty or missing directory gets a new member ID in the existing
    /// Raft group: a member that has lost its log must never reuse its ID.</summary>
    /// <param name="managers">last known manager addresses, <c>ip:port</c>; contacted only for a new member</param>
    /// <returns>for <see cref="Raft.RaftContext.InitialMember"/>; null when the directory holds a member</returns>
    /// <exception cref="GroupException">no leader responds, or the leader rejects the request</exception>
    public static async Task<NewMember?> PrepareAsync(
        string directory, GroupClient client, IEnumerable<string> managers, IdSource ids, CancellationToken ct)
    {
        if (RaftStorage.HasMemberState(directory))
            return null;
        var group = await client.RequestGroupAsync(managers, ct);
        return new NewMember(
            new MemberId((ulong)ids.NextNumber() | 1), // never 0, which means no member
            new Membership { Incarnation = group.Incarnation });
    }
}
