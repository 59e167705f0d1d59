using Orchestrator.Tests.Integration.Chaos;
using Orchestrator.Tests.Integration.Peers;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>Injects one fault while clients write, then checks after recovery that no write was lost.</summary>
internal sealed class PeerRounds(IPeerGroup group, Random chance)
{
    public const string Kill = "kill";
    public const string Freeze = "freeze";

    /// <summary>Time for members to converge after writes stop. They normally need milliseconds.</summary>
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(30);

    private readonly History _history = new("peer");

    public static ImmutableArray<string> Faults { get; } = [Kill, Freeze];

    public async Task<PeerVerdict> TellAsync(string fault)
    {
        try
        {
            await using (var load = new PeerLoad(group, _history))
            {
                // A random count, so the fault comes before, during or after a snapshot.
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

    /// <summary>Kills all members at once, in the middle of writes.</summary>
    private async Task KillAsync(PeerLoad load)
    {
        await group.Kill9Async();
        await load.StopAsync();
        await group.StartAgainAsync();
    }

    /// <summary>Freezes the leader until another is elected, then resumes it with its stale state.</summary>
    private async Task FreezeAsync(PeerLoad load)
    {
        var leader = await group.LeaderAsync();
        Programs.Kill(group.Pid(leader), "STOP");
        await group.LeaderAsync(but: leader);
        await _history.ProgressAsync(chance.Next(1, 500), "the leader was frozen and there is another one");
        // These requests queue in the frozen leader's socket. It handles them first, still acting as leader.
        var queued = Task.WhenAll(
            Enumerable.Range(0, 3).Select(_ => PeerLoad.PutAsync(group, leader, _history, SettleTimeout)));
        await _history.ProgressAsync(20, "the leader is frozen");
        Programs.Kill(group.Pid(leader), "CONT");
        await _history.ProgressAsync(chance.Next(1, 500), "the leader came back");
        await load.StopAsync();
        await queued;
    }

    /// <summary>Returns each member's state once all agree, or after the timeout.</summary>
    private async Task<ImmutableArray<PeerReading?>> SettleAsync()
    {
        var attempts = 0;
        // This write commits last, so a member that has applied it has applied all others.
        await Eventually.Get("a write after the fault",
            () => PeerLoad.PutAsync(group, attempts++ % group.Apis.Length, _history),
            outcome => outcome == WriteOutcome.Acknowledged);
        ImmutableArray<PeerReading?> members = [];
        try
        {
            await Eventually.Get("the same state everywhere",
                async () => members = [.. await Task.WhenAll(group.Apis.Select(ReadAsync))],
                all => all.All(member => member is not null && member.Text == all[0]!.Text), SettleTimeout);
        }
        catch (AssertionException)
        {
            // The verdict evaluates the disagreement.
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
