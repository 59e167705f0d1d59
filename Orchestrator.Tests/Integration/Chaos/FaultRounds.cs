namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>Injects one fault while clients write, then checks after recovery that no write was lost.</summary>
internal sealed class FaultRounds(ChaosGroup group, Random chance)
{
    public const string Kill = "kill";
    public const string Freeze = "freeze";

    /// <summary>Time for members to converge after writes stop. They normally need milliseconds.</summary>
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(30);

    private readonly History _history = new("round");

    public static ImmutableArray<string> Faults { get; } = [Kill, Freeze];

    public async Task<RoundVerdict> TellAsync(string fault)
    {
        try
        {
            await using (var load = new RoundLoad(group, _history))
            {
                // A random count, so the fault comes before, during or after a snapshot.
                await _history.ProgressAsync(chance.Next(50, 2000), "no fault has come yet");
                await (fault == Kill ? KillAsync(load) : FreezeAsync(load));
            }
            return RoundVerdict.Of(_history, await SettleAsync());
        }
        catch (AssertionException missing)
        {
            return RoundVerdict.Gone(missing.Message);
        }
    }

    /// <summary>Kills all members at once, in the middle of writes.</summary>
    private async Task KillAsync(RoundLoad load)
    {
        await group.Kill9Async();
        await load.StopAsync();
        await group.StartAgainAsync();
    }

    /// <summary>Freezes the leader until another is elected, then resumes it with its stale state.</summary>
    private async Task FreezeAsync(RoundLoad load)
    {
        var leader = await group.LeaderAsync();
        Programs.Kill(leader.Pid, "STOP");
        await group.LeaderAsync(but: leader);
        await _history.ProgressAsync(chance.Next(1, 500), "the leader was frozen and there is another one");
        // These requests queue in the frozen leader's socket. It handles them first, still acting as leader.
        var queued = Task.WhenAll(
            Enumerable.Range(0, 3).Select(_ => RoundLoad.PutAsync(leader.Api, _history, SettleTimeout)));
        await _history.ProgressAsync(20, "the leader is frozen");
        Programs.Kill(leader.Pid, "CONT");
        await _history.ProgressAsync(chance.Next(1, 500), "the leader came back");
        await load.StopAsync();
        await queued;
    }

    /// <summary>Returns each member's state once all agree, or after the timeout.</summary>
    private async Task<ImmutableArray<ManagerReading?>> SettleAsync()
    {
        var attempts = 0;
        // This write commits last, so a member that has applied it has applied all others.
        await Eventually.Get("a write after the fault",
            () => RoundLoad.PutAsync(group.Apis[attempts++ % group.Apis.Count], _history),
            outcome => outcome == WriteOutcome.Acknowledged);
        ImmutableArray<ManagerReading?> members = [];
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

    private static async Task<ManagerReading?> ReadAsync(ApiSocket member)
    {
        var (outcome, answer) = await WriteOutcomes.SendAsync(
            member, HttpMethod.Get, "/services", null, TimeSpan.FromSeconds(10));
        return outcome == WriteOutcome.Acknowledged
            ? new ManagerReading(answer!.Body, [.. answer.Json.AsArray().Select(service => (string)service!["Spec"]!["Name"]!)])
            : null;
    }
}
