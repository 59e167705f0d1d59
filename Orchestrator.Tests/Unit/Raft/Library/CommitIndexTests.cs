using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Support.Raft.Algorithm;
using static Orchestrator.Tests.Support.Raft.Algorithm.One;

namespace Orchestrator.Tests.Unit.Raft.Library;

public sealed class CommitIndexTests
{
    private static readonly MemberId Four = new(4);
    private static readonly MemberId Five = new(5);

    /// <summary>Four gets one entry per round, so the replies for entry 4 are 4, 4 and 3. DotNext commits their median.</summary>
    [Test]
    public async Task An_entry_on_two_of_five_members_is_not_committed()
    {
        var one = new OneOnLibrary(membership: Voters(1, 2, 3, 4, 5), adjust: options => options with { MaxAppendEntries = 1 });
        while (one.Core.Role == RaftRole.Follower)
            one.Ticks(1);
        foreach (var voter in new[] { Two, Three })
            one.Hears(new Message.PreVoteReply(voter, Self, 1, Granted: true));
        one.Flushes();
        foreach (var voter in new[] { Two, Three })
            one.Hears(new Message.VoteReply(voter, Self, 1, Granted: true));
        await SentAsync(one, 1, Four);
        await StoreAsync(one, 1, Two, Three, Five);
        one.Ticks(2); // the library stops waiting for Four, which falls behind
        foreach (var index in new ulong[] { 2, 3 })
        {
            one.Proposes();
            await StoreAsync(one, index, Two, Three, Five);
        }
        one.Acknowledged(1, Four);
        await SentAsync(one, 2, Four);

        one.Proposes();
        await SentAsync(one, 4, Three, Five);
        await StoreAsync(one, 4, Two);
        one.Acknowledged(2, Four);
        await StoreAsync(one, 3, Four);
        await SentAsync(one, 4, Four); // in the next round

        Assert.That(one.Core.CommitIndex, Is.EqualTo(3));
        one.Acknowledged(4, Four);
        Assert.That(one.Core.CommitIndex, Is.EqualTo(4));
    }

    private static async Task StoreAsync(OneOnLibrary one, ulong index, params MemberId[] members)
    {
        await SentAsync(one, index, members);
        if (one.Pending is not null)
            one.Flushes();
        foreach (var member in members)
            one.Acknowledged(index, member);
    }

    private static Task SentAsync(OneOnLibrary one, ulong index, params MemberId[] members) =>
        Eventually.True($"the appends of entry {index}", () => members.All(member => one.HasSent(member, index)));
}
