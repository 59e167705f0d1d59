using System.Text;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Tests.Unit.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft;

/// <summary>Consensus under leader changes and message loss. Each command is applied exactly once.</summary>
public sealed class RaftNodeGroupTests
{
    private NodeGroup _group = null!;

    [TearDown]
    public async Task TearDown() => await _group.DisposeAsync();

    [Test]
    public async Task A_command_proposed_at_any_member_is_applied_at_all()
    {
        _group = await NodeGroup.StartAsync(3);
        foreach (var member in _group.Members)
            Assert.That((await _group.ProposeAsync(member, $"from {member.Id}")).Accepted, Is.True);
        var refused = await _group.ProposeAsync(_group.Members[0], "refused one");
        Assert.That(refused.Rejection!.Kind, Is.EqualTo(RefusalKind.Missing));
        await _group.AllHaveAsync("from 1", "from 2", "from 3");
    }

    [Test]
    public async Task Commands_survive_the_leader_and_a_restart_of_all()
    {
        _group = await NodeGroup.StartAsync(3);
        var leader = await _group.LeaderAsync();
        await _group.ProposeAsync(leader, "a");
        await leader.StopAsync();
        var next = await _group.LeaderAsync();
        await _group.ProposeAsync(next, "b");
        foreach (var member in _group.Members)
            await member.StopAsync();
        foreach (var member in _group.Members)
            member.Start();
        await _group.ProposeAsync(await _group.LeaderAsync(), "c");
        await _group.AllHaveAsync("a", "b", "c");
    }

    [Test]
    public async Task A_proposal_is_retried_at_the_next_leader_and_applied_once()
    {
        _group = await NodeGroup.StartAsync(3);
        var leader = await _group.LeaderAsync();
        var follower = _group.Followers(leader).First();
        _group.Network.Copies = message => message is Message.AppendReply ? 0 : 1; // Appended, never acknowledged.
        var proposal = follower.ProposeAsync("a");
        await _group.SettleAsync();
        Assert.That(proposal.IsCompleted, Is.False);
        await leader.StopAsync();
        _group.Network.Copies = _ => 1;
        Assert.That((await _group.DriveAsync(proposal)).Accepted, Is.True);
        leader.Start();
        await _group.AllHaveAsync("a");
    }

    [Test]
    public async Task A_lost_forward_is_retried_and_a_duplicate_is_applied_once()
    {
        _group = await NodeGroup.StartAsync(3);
        var follower = _group.Followers(await _group.LeaderAsync()).First();
        var forwards = 0;
        _group.Network.Copies = message => message is not Message.Forward ? 1 : forwards++ == 0 ? 0 : 2;
        Assert.That((await _group.ProposeAsync(follower, "a")).Accepted, Is.True);
        Assert.That(forwards, Is.EqualTo(2));
        await _group.AllHaveAsync("a");
    }

    [Test]
    public async Task A_partitioned_leader_loses_leadership_and_its_fenced_proposals_are_rejected()
    {
        _group = await NodeGroup.StartAsync(3);
        var old = await _group.LeaderAsync();
        var leadership = old.Leadership!;
        var fenced = new FencedProposer(old.Node, leadership);
        Assert.That((await _group.DriveAsync(Propose(fenced, "in office"))).Accepted, Is.True);
        _group.Network.Isolate(old.Id, _group.Ids);
        var late = Propose(fenced, "too late");
        var plain = old.ProposeAsync("not fenced");
        await _group.LeaderAsync(without: old);
        await _group.UntilAsync("the office is lost", () => leadership.Lost.IsCancellationRequested);
        Assert.That(old.Leadership, Is.Null);
        _group.Network.Isolate(old.Id, _group.Ids, isCut: false);
        Assert.That((await _group.DriveAsync(late)).Rejection, Is.EqualTo(new Rejection(RefusalKind.Stale, "leadership")));
        Assert.That((await _group.DriveAsync(plain)).Accepted, Is.True);
        await _group.AllHaveAsync("in office", "not fenced");
        Assert.That(old.Machine.Commands, Has.No.Member("too late"));
    }

    [Test]
    public async Task Without_a_quorum_proposals_and_reads_fail_with_the_reason()
    {
        _group = await NodeGroup.StartAsync(3);
        var alone = await _group.LeaderAsync();
        foreach (var other in _group.Followers(alone).ToArray())
            await other.StopAsync();
        var waiting = alone.ProposeAsync("a");
        var error = (await Assert.ThrowsAsync<ProposalException>(() => _group.DriveAsync(waiting)))!;
        Assert.That(error.Failure, Is.EqualTo(ProposalFailure.NoLeader));
        Assert.That(error.Message, Does.Contain("not known whether").And.Contain("1 more must be running"));
        var late = alone.ProposeAsync("b");
        await _group.SettleAsync(); // Fails immediately: the clock does not advance.
        Assert.That(async () => await late, Throws.TypeOf<ProposalException>()
            .With.Property(nameof(ProposalException.Failure)).EqualTo(ProposalFailure.NoLeader));
        Assert.That(async () => await alone.Node.ReadBarrierAsync(default), Throws.TypeOf<ProposalException>());
    }

    [Test]
    public async Task A_read_barrier_at_a_follower_shows_all_that_was_acknowledged_before()
    {
        _group = await NodeGroup.StartAsync(3);
        var leader = await _group.LeaderAsync();
        var follower = _group.Followers(leader).First();
        _group.Network.HoldTo(follower.Id, _group.Ids);
        await _group.ProposeAsync(leader, "a");
        Assert.That(follower.Machine.Commands, Has.No.Member("a"));
        var barrier = follower.Node.ReadBarrierAsync(default).AsTask();
        await _group.SettleAsync();
        Assert.That(barrier.IsCompleted, Is.False);
        _group.Network.Release();
        await _group.DriveAsync(barrier);
        Assert.That(follower.Machine.Commands, Has.Member("a"));
    }

    [Test]
    public async Task A_lost_ReadIndex_request_is_retried()
    {
        _group = await NodeGroup.StartAsync(3);
        var follower = _group.Followers(await _group.LeaderAsync()).First();
        var requests = 0;
        _group.Network.Copies = message => message is Message.ReadIndex && requests++ == 0 ? 0 : 1;
        await _group.DriveAsync(follower.Node.ReadBarrierAsync(default).AsTask());
        Assert.That(requests, Is.GreaterThan(1));
    }

    [Test]
    public async Task A_follower_that_does_not_listen_does_not_slow_the_others_and_catches_up()
    {
        _group = await NodeGroup.StartAsync(3);
        var leader = await _group.LeaderAsync();
        var slow = _group.Followers(leader).First();
        _group.Network.HoldTo(slow.Id, _group.Ids);
        var commands = Enumerable.Range(0, 300).Select(i => $"command {i} {new string('x', 20_000)}").ToArray();
        await _group.DriveAsync(Task.WhenAll(commands.Select(command => leader.ProposeAsync(command))));
        Assert.That(slow.Machine.Commands, Is.Empty);
        _group.Network.Release();
        await _group.AllHaveAsync(commands);
    }

    [Test]
    public async Task A_member_that_was_down_for_long_catches_up_from_a_snapshot()
    {
        _group = await NodeGroup.StartAsync(3, options => options with { SnapshotEntries = 20, KeptEntries = 3 });
        var leader = await _group.LeaderAsync();
        var lagging = _group.Followers(leader).First();
        await StopForLongAsync(lagging);
        var commands = Enumerable.Range(0, 100).Select(i => $"command {i}").ToArray();
        foreach (var command in commands)
            await _group.ProposeAsync(leader, command);
        lagging.Start();
        await _group.AllHaveAsync(commands);
        Assert.That(lagging.Machine.Restored, Is.EqualTo(1));
        await _group.ProposeAsync(lagging, "after the snapshot");
        await lagging.StopAsync();
        lagging.Start();
        await _group.AllHaveAsync([.. commands, "after the snapshot"]);
    }

    [Test]
    public async Task A_leader_whose_snapshot_is_damaged_takes_another_for_the_member_that_needs_it()
    {
        _group = await NodeGroup.StartAsync(3, options => options with { SnapshotEntries = 20, KeptEntries = 3 });
        var leader = await _group.LeaderAsync();
        var (lagging, dead) = (_group.Followers(leader).First(), _group.Followers(leader).Last());
        await StopForLongAsync(lagging);
        var commands = Enumerable.Range(0, 50).Select(i => $"command {i}").ToArray();
        foreach (var command in commands)
            await _group.ProposeAsync(leader, command);
        await dead.StopAsync();
        var snapshots = await Eventually.Get(
            "a snapshot, which is written in the background",
            () => Task.FromResult(DataFiles.Indexes(leader.Directory, DataFiles.SnapshotSuffix)), found => found is not []);
        foreach (var index in snapshots)
            Damages.Flip(DataFiles.Snapshot(leader.Directory, index), 100);
        lagging.Start();
        await _group.AllHaveAsync(commands);
        Assert.That(lagging.Machine.Restored, Is.EqualTo(1));
        Assert.That(leader.Status.Role, Is.EqualTo(RaftRole.Leader));
    }

    [Test]
    [Category("Slow")]
    public async Task A_large_command_reaches_all()
    {
        _group = await NodeGroup.StartAsync(3);
        var follower = _group.Followers(await _group.LeaderAsync()).First();
        var large = new string('x', 8 * 1024 * 1024);
        await _group.ProposeAsync(follower, large);
        await _group.AllHaveAsync(large);
    }

    /// <summary>Stops the member long enough that the leader no longer keeps log entries for it.</summary>
    private async Task StopForLongAsync(GroupMember member)
    {
        await member.StopAsync();
        for (var tick = 0; tick < 30; tick++)
        {
            _group.Pass(TimeSpan.FromMilliseconds(50));
            await _group.SettleAsync();
        }
    }

    private static Task<Applied> Propose(FencedProposer proposer, string command) =>
        proposer.ProposeAsync(Encoding.UTF8.GetBytes(command), default).AsTask();
}
