using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Raft.Algorithm;
using static Orchestrator.Tests.Support.Raft.Algorithm.One;

namespace Orchestrator.Tests.Unit.Raft.Algorithm;

/// <summary>The rules of a follower's log, one by one.</summary>
public sealed class LogRuleTests
{
    private static LogPosition Start => default;

    private static readonly LogEntry[][] Malformed =
    [
        [Entry(2, 1)],
        [Entry(1, 1), Entry(3, 1)],
        [Entry(1, 2), Entry(2, 1)],
        [Entry(1, 3)],
        [new LogEntry(1, 1, EntryKind.Membership, new byte[] { 1, 2, 3 })],
    ];

    [Test]
    public void A_limited_slice_does_not_shorten_the_next_one()
    {
        var log = new RaftLog(default, [new(1, 1, EntryKind.Empty, default), new(2, 1, EntryKind.Empty, default)]);
        Assert.That(log.Slice(1, 2, int.MaxValue, maxEntries: 1), Has.Length.EqualTo(1));
        Assert.That(log.Slice(1, 2, int.MaxValue, int.MaxValue), Has.Length.EqualTo(2));
    }

    [Test]
    public void Entries_are_acknowledged_only_when_they_are_durable()
    {
        var one = Follower(term: 1);
        Assert.That(one.Hears(Append(1, Start, 0, Entry(1, 1))), Is.Empty);
        Assert.That(Match(one.Flushes()), Is.EqualTo(new LogPosition(1, 1)));
    }

    [Test]
    public void A_heartbeat_is_answered_while_entries_are_written_but_acknowledges_none_of_them()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start, 0, Entry(1, 1)));
        Assert.That(Match(one.Hears(Append(1, new LogPosition(1, 1)))), Is.EqualTo(Start));
    }

    [Test]
    public void Nothing_of_a_new_term_is_acknowledged_before_the_term_is_durable()
    {
        var one = new OneOnLibrary();
        Assert.That(one.Hears(Append(3, Start)), Is.Empty);
        Assert.That(one.Flushes().Single().Term, Is.EqualTo(3));
    }

    [Test]
    public void A_mismatched_append_is_rejected_with_a_retry_hint()
    {
        var one = Follower(term: 4, Entry(1, 1), Entry(2, 2), Entry(3, 2), Entry(4, 2));
        var reply = (Message.AppendReply)one.Hears(Append(4, new LogPosition(4, 3))).Single();
        Assert.That((reply.Accepted, reply.Rejected, reply.Match), Is.EqualTo((false, 4UL, new LogPosition(3, 2))));
        reply = (Message.AppendReply)one.Hears(Append(4, new LogPosition(3, 1))).Single();
        Assert.That(reply.Match, Is.EqualTo(new LogPosition(1, 1)), "a whole term is skipped");
    }

    [Test]
    public void A_conflicting_entry_and_all_later_ones_are_truncated()
    {
        var one = Follower(term: 2, Entry(1, 1), Entry(2, 1), Entry(3, 1));
        one.Hears(Append(2, new LogPosition(1, 1), 0, Entry(2, 2)));
        Assert.That(one.Core.LastPosition, Is.EqualTo(new LogPosition(2, 2)));
        Assert.That(one.Core.DurableIndex, Is.EqualTo(1));
        Assert.That(one.Pending!.Entries.Select(entry => entry.Position), Is.EqualTo(new[] { new LogPosition(2, 2) }));
    }

    [Test]
    public void A_delayed_append_does_not_truncate_later_entries()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start, 0, Entry(1, 1), Entry(2, 1), Entry(3, 1)));
        one.Flushes();
        one.Hears(Append(1, Start, 0, Entry(1, 1)));
        one.Hears(Append(1, Start));
        Assert.That(one.Core.LastPosition.Index, Is.EqualTo(3));
    }

    [Test]
    public void Completing_a_superseded_write_does_not_make_replacement_entries_durable()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start, 0, Entry(1, 1), Entry(2, 1)));
        one.Hears(Append(2, new LogPosition(1, 1), 0, Entry(2, 2)) with { From = Three });
        one.Flushes();
        Assert.That(one.Core.DurableIndex, Is.EqualTo(1));
        Assert.That(one.Pending!.HardState!.Value.Term, Is.EqualTo(2));
        Assert.That(Match(one.Flushes()), Is.EqualTo(new LogPosition(2, 2)));
    }

    [Test]
    public void Entries_restored_during_a_superseded_write_are_durable_only_once_rewritten()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start, 0, Entry(1, 1)));
        one.Hears(Append(2, Start, 0, Entry(1, 2)) with { From = Three });
        one.Hears(new Message.Append(Two, Self, 3, Start, [Entry(1, 1), Entry(2, 3)], 0, 0));
        one.Flushes();
        Assert.That(one.Core.DurableIndex, Is.Zero);
        Assert.That(Match(one.Flushes()), Is.EqualTo(new LogPosition(2, 3)));
    }

    [Test]
    public void Committed_entries_are_applied_once_and_only_when_locally_durable()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start, 2, Entry(1, 1), Entry(2, 1)));
        Assert.That((one.Core.CommitIndex, one.Committed.Count), Is.EqualTo((2UL, 0)));
        one.Flushes();
        one.Hears(Append(1, new LogPosition(2, 1), 2));
        Assert.That(one.Committed.Select(entry => entry.Index), Is.EqualTo(new ulong[] { 1, 2 }));
    }

    [Test]
    public void A_follower_commits_only_up_to_the_last_matched_entry()
    {
        var one = Follower(term: 2, Entry(1, 1), Entry(2, 1), Entry(3, 1));
        one.Hears(Append(2, new LogPosition(1, 1), 3));
        Assert.That(one.Core.CommitIndex, Is.EqualTo(1));
    }

    [Test]
    public void An_append_that_conflicts_with_a_committed_entry_is_an_invariant_violation()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start, 1, Entry(1, 1)));
        Assert.That(
            () => one.Hears(Append(2, Start, 0, Entry(1, 2))), Throws.TypeOf<InvariantException>());
    }

    [Test]
    public void A_stale_leader_receives_the_newer_term()
    {
        var one = new OneOnLibrary(new HardState(5, MemberId.None));
        var reply = (Message.AppendReply)one.Hears(Append(4, Start, 0, Entry(1, 4))).Single();
        Assert.That((reply.Term, reply.Accepted, one.Core.LastPosition), Is.EqualTo((5UL, false, Start)));
    }

    [Test]
    public void A_second_leader_of_the_same_term_is_ignored()
    {
        var one = Follower(term: 1);
        one.Hears(Append(1, Start));
        Assert.That(one.Hears(Append(1, Start, 0, Entry(1, 1)) with { From = Three }), Is.Empty);
        Assert.That(one.Core.LastPosition, Is.EqualTo(Start));
    }

    [Test]
    public void Malformed_entries_have_no_effect([Range(0, 4)] int which)
    {
        var one = Follower(term: 2);
        Assert.That(one.Hears(Append(2, Start, 0, Malformed[which])), Is.Empty);
        Assert.That((one.Core.LastPosition, one.Pending), Is.EqualTo((Start, (Flush?)null)));
    }

    [Test]
    public void A_member_that_lost_acknowledged_entries_reports_it_and_stops_sending()
    {
        var one = Follower(term: 1, Entry(1, 1));
        one.Hears(Append(1, new LogPosition(1, 1)) with { Acknowledged = 3 });
        Assert.That(one.Core.LostData, Does.Contain("acknowledged entry 3"));
        Assert.That(one.Ticks(5 * CoreGroup.ElectionTicks), Is.Empty);
        Assert.That(one.Hears(new Message.Vote(Two, Self, 9, new LogPosition(9, 9), IsTransfer: true)), Is.Empty);
    }

    private static OneOnLibrary Follower(ulong term, params LogEntry[] log) => new(new HardState(term, MemberId.None), log);

    private static LogPosition Match(Message[] sent)
    {
        var reply = (Message.AppendReply)sent.Single();
        Assert.That(reply.Accepted);
        return reply.Match;
    }
}
