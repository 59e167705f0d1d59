namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>Runs a given number of fault rounds. <c>scripts/chaos.sh --rounds</c> reads the last line.</summary>
[Explicit("needs scripts/chaos.sh"), Category("Long"), NonParallelizable]
internal sealed class RoundsLongRun
{
    private const int SnapshotEntries = 500;

    private const int RoundsOfAGroup = 10;

    [Test]
    public async Task Rounds_for_a_long_time()
    {
        var seed = ChaosScript.Seed();
        var faults = ChaosScript.Faults is { IsEmpty: false } named ? named : FaultRounds.Faults;
        var tallies = new List<RoundTally>();
        foreach (var fault in faults)
            tallies.Add(await TellAsync(fault, seed));
        foreach (var tally in tallies)
            ChaosScript.Say($"{tally}");
        ChaosScript.Say($"verdict: {(tallies.All(tally => tally.IsClean) ? "clean" : "not clean")}");
    }

    private static async Task<RoundTally> TellAsync(string fault, int seed)
    {
        var tally = new RoundTally(fault, []);
        var chance = new Random(seed);
        while (tally.Rounds.Length < ChaosScript.Rounds)
        {
            await using var group = await ChaosGroup.StartAsync(default, SnapshotEntries, ChaosScript.Managers);
            var rounds = new FaultRounds(group, chance);
            // Replace the group regularly: damage from a round persists, and a growing state slows rounds down.
            for (var left = RoundsOfAGroup; left > 0 && tally.Rounds.Length < ChaosScript.Rounds; left--)
            {
                var verdict = await rounds.TellAsync(fault);
                tally = tally with { Rounds = tally.Rounds.Add(verdict) };
                if (verdict.IsClean)
                    continue;
                ChaosScript.Say($"{fault}, round {tally.Rounds.Length}: {verdict}");
                await TestContext.Out.WriteLineAsync(group.LastWords());
                break;
            }
        }
        return tally;
    }
}
