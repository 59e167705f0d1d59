using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Manager.Clustering;

/// <summary>Joins this member to the Raft group, keeps its address current, and detects its removal.</summary>
/// <remarks>A member is joined while the membership lists it at its own address, and it knows a leader.</remarks>
/// <param name="node">must be running, and its host must be listening at the address</param>
/// <param name="address">this manager's advertised address</param>
/// <param name="managers">last known addresses of other managers, in addition to those in the membership</param>
internal sealed partial class GroupJoiner(
    RaftNode node, GroupClient client, IPEndPoint address, Func<IEnumerable<string>> managers, ILogger logger)
{
    /// <summary>The leader contacts a new member at once, and an unreachable one again after a few seconds.</summary>
    private static readonly TimeSpan ContactTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Longer than an election. A member that has no leader for longer may have been removed.</summary>
    private static readonly TimeSpan NoLeaderTimeout = TimeSpan.FromSeconds(3);

    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(10));

    private readonly string _address = address.ToString();
    private readonly MembershipChanges _changes = new(node);
    private readonly Randomness _random = new();
    private string _lastError = "";

    /// <summary>For a new manager: completes when it is in the group and the leader has contacted it.</summary>
    /// <exception cref="GroupException">the member was not admitted; retrying is safe</exception>
    public async Task JoinAsync(CancellationToken ct)
    {
        await RequestJoinAsync(node.Status, ct);
        if (await node.WaitAsync(HasContact, ContactTimeout, ct) != WaitResult.Met)
            throw new GroupException(GroupFailure.NoLeader, "the leader admitted this manager, but sent nothing "
                + $"within {ContactTimeout.TotalSeconds:0} s: check that all managers can reach {_address}");
        if (node.Status.IsRemoved)
            throw new GroupException(GroupFailure.Removed, "this manager was removed while it was joining");
    }

    /// <summary>Repeats the join request whenever this member is not listed at its current address, or has no leader.
    /// A member that was removed while offline learns that from the response.</summary>
    /// <returns>true: removed permanently, so its directory may be deleted; false: the Raft node has stopped</returns>
    public async Task<bool> RunUntilRemovedAsync(CancellationToken ct)
    {
        for (var failures = 0; ;)
        {
            var wait = await node.WaitAsync(status => !IsJoined(status), Timeout.InfiniteTimeSpan, ct);
            if (wait == WaitResult.NodeStopped)
                return false;
            if (await RegainsLeaderAsync(ct))
                continue;
            var leader = node.Status.LeaderMember;
            var isRemoved = node.Status.IsRemoved || await RejoinAsync(leader, ct);
            if (isRemoved)
            {
                LogRemoved(node.Status.Self);
                return true;
            }
            failures = IsJoined(node.Status) ? 0 : failures + 1;
            if (failures > 0 && await BackOffAsync(failures, leader, ct) == WaitResult.NodeStopped)
                return false;
        }
    }

    /// <summary>Ends early if a retry is no longer needed, or can go to a new leader.</summary>
    private Task<WaitResult> BackOffAsync(int failures, Member? leader, CancellationToken ct) => node.WaitAsync(
        status => IsJoined(status) || status.IsRemoved || HasOtherLeader(status, leader),
        Retry.Delay(failures, _random.Next()), ct);

    /// <summary>Whether a member that has the right address but no leader gets one within an election.</summary>
    private async Task<bool> RegainsLeaderAsync(CancellationToken ct)
    {
        if (!IsListedAtOwnAddress(node.Status))
            return false;
        var wait = await node.WaitAsync(
            status => IsJoined(status) || status.IsRemoved || !IsListedAtOwnAddress(status), NoLeaderTimeout, ct);
        return wait == WaitResult.Met && IsJoined(node.Status);
    }

    /// <summary>Contact from a leader is enough: replicating its state may take a long time.</summary>
    private bool HasContact(MemberStatus status) =>
        IsListedAtOwnAddress(status) || !status.Leader.IsNone || status.IsRemoved;

    private bool IsListedAtOwnAddress(MemberStatus status) => status.Membership.Find(status.Self)?.Address == _address;

    private bool IsJoined(MemberStatus status) =>
        IsListedAtOwnAddress(status) && !status.Leader.IsNone && !status.IsRemoved;

    /// <summary>Also true if the same leader has another address.</summary>
    private static bool HasOtherLeader(MemberStatus status, Member? leader) =>
        status.LeaderMember is { } current && current != leader;

    /// <summary>Repeats the join request. A leader change cancels it, because it may be waiting for addresses that no
    /// longer exist.</summary>
    /// <returns>true if the leader responds that this member was removed</returns>
    private async Task<bool> RejoinAsync(Member? leader, CancellationToken ct)
    {
        using var outdated = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var watching = WatchAsync();
        try
        {
            await RequestJoinAsync(node.Status, outdated.Token);
            _lastError = "";
            return false;
        }
        catch (GroupException e) when (e.Failure == GroupFailure.Removed)
        {
            return true;
        }
        catch (Exception e) when (e is GroupException or MembershipException or ProposalException)
        {
            if (e.Message != _lastError)
                LogJoinFailed(e.Message);
            _lastError = e.Message;
            return false;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return false;
        }
        finally
        {
            await outdated.CancelAndWaitAsync(watching);
        }

        async Task WatchAsync()
        {
            await node.WaitAsync(status => HasOtherLeader(status, leader), Timeout.InfiniteTimeSpan, outdated.Token);
            await outdated.CancelAsync();
        }
    }

    private Task RequestJoinAsync(MemberStatus status, CancellationToken ct) => status.Role == RaftRole.Leader
        ? _changes.ChangeAddressAsync(status.Self, _address, ct)
        : client.JoinAsync(AddressesToTry(status), new RaftJoinRequest
        {
            MemberId = status.Self.Value,
            Incarnation = status.Membership.Incarnation,
            Address = _address,
            Format = status.Format,
        }, ct);

    private IEnumerable<string> AddressesToTry(MemberStatus status) => status.Membership.Members
        .Where(member => member.Id != status.Self)
        .OrderByDescending(member => member.Id == status.Leader)
        .Select(member => member.Address)
        .Concat(managers())
        .Where(other => other.Length > 0 && other != _address)
        .Distinct(StringComparer.Ordinal);

    [LoggerMessage(LogLevel.Warning, "This manager (member {Member}) was permanently removed from the Raft group")]
    private partial void LogRemoved(MemberId member);

    [LoggerMessage(LogLevel.Warning, "This manager could not join the Raft group, retrying: {Why}")]
    private partial void LogJoinFailed(string why);
}
