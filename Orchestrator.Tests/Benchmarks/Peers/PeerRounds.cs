using Orchestrator.Tests.Integration.Chaos;
using Orchestrator.Tests.Integration.Peers;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>Clients write, a fault strikes once, and when all is well again everything must be there.</summary>
internal sealed class PeerRounds(IPeerGroup group, Random chance)
{
    public const string Kill = "kill";
    public const string Freeze = "freeze";

    /// <summary>For members to agree when nobody writes any more; they need some milliseconds.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly History _history = new("peer");

    public static ImmutableArray<string> Faults { get; } = [Kill, Freeze];

    public async Task<PeerVerdict> TellAsync(string fault)
    {
        try
        {
            await using (var load = new PeerLoad(group, _history))
            {
                // So that there is a snapshot, or none, or one is just being taken.
                await _history.ProgressAsync(chance.Next(50, 2000), "no fault has come yet");
                await (fault == Kill ? KillAsync(load) : FreezeAsync(load));
            }
            return PeerVerdict.Of(_history, await SettleAsync());
        }
        catch (AssertionException missing)
        {
            return PeerVerdict.Gone(missing.Message);
        }
    }

    /// <summary>All members at once, in the middle of writes.</summary>
    private async Task KillAsync(PeerLoad load)
    {
        await group.Kill9Async();
        await load.StopAsync();
        await group.StartAgainAsync();
    }

    /// <summary>The leader stands still until another one leads, and wakes up as if no time had passed.</summary>
    private async Task FreezeAsync(PeerLoad load)
    {
        var leader = await group.LeaderAsync();
        Programs.Kill(group.Pid(leader), "STOP");
        await group.LeaderAsync(but: leader);
        await _history.ProgressAsync(chance.Next(1, 500), "the leader was frozen and there is another one");
        // These wait in its socket: the first that it does is to take them, as the leader that it was.
        var asked = Task.WhenAll(
            Enumerable.Range(0, 3).Select(_ => PeerLoad.PutAsync(group, leader, _history, Patience)));
        await _history.ProgressAsync(20, "the leader is frozen");
        Programs.Kill(group.Pid(leader), "CONT");
        await _history.ProgressAsync(chance.Next(1, 500), "the leader came back");
        await load.StopAsync();
        await asked;
    }

    /// <summary>What each member shows when all show the same, or when they had long enough for that.</summary>
    private async Task<ImmutableArray<PeerReading?>> SettleAsync()
    {
        var attempts = 0;
        // Committed after all others: whoever has applied it has applied them.
        await Eventually.Get("a write after the fault",
            () => PeerLoad.PutAsync(group, attempts++ % group.Apis.Length, _history),
            outcome => outcome == WriteOutcome.Acknowledged);
        ImmutableArray<PeerReading?> members = [];
        try
        {
            await Eventually.Get("the same state everywhere",
                async () => members = [.. await Task.WhenAll(group.Apis.Select(ReadAsync))],
                all => all.All(member => member is not null && member.Text == all[0]!.Text), Patience);
        }
        catch (AssertionException)
        {
            // It is for the judge to say what that means.
        }
        return members;
    }

    private async Task<PeerReading?> ReadAsync(ApiSocket member)
    {
        var (outcome, answer) = await WriteOutcomes.SendAsync(
            member, HttpMethod.Get, group.ReadUrl, null, TimeSpan.FromSeconds(10));
        return outcome == WriteOutcome.Acknowledged
            ? new PeerReading(answer!.Body, [.. group.KeysIn(answer.Json)])
            : null;
    }
}
