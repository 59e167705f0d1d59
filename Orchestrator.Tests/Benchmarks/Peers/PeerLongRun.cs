using System.Diagnostics;
using Orchestrator.Tests.Integration.Chaos;
using Orchestrator.Tests.Integration.Peers;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>Runs fault rounds for a given time. <c>scripts/chaos.sh --peer</c> reads the last line.</summary>
[Explicit("needs scripts/chaos.sh"), Category("Long"), NonParallelizable]
internal sealed class PeerLongRun
{
    /// <summary>The snapshot interval of swarmnet's managers in chaos tests.</summary>
    private const int SnapshotEntries = 500;

    private const int RoundsOfAGroup = 10;

    [Test]
    public async Task Rounds_for_a_long_time()
    {
        var seed = ChaosScript.Seed();
        var faults = ChaosScript.Faults is { IsEmpty: false } named ? named : PeerRounds.Faults;
        var tallies = new List<PeerTally>();
        foreach (var fault in faults)
            tallies.Add(await TellAsync(fault, seed));
        foreach (var tally in tallies)
            ChaosScript.Say($"{tally}");
        var outcome = tallies.All(tally => tally.IsClean) ? "came out clean" : "did not come out clean";
        ChaosScript.Say($"verdict: {ChaosScript.Peer} {outcome}");
    }

    private static async Task<PeerTally> TellAsync(string fault, int seed)
    {
        var tally = new PeerTally(fault, []);
        var chance = new Random(seed);
        var clock = Stopwatch.StartNew();
        bool ShouldContinue() => tally.Rounds.IsEmpty || clock.Elapsed < ChaosScript.Time;
        while (ShouldContinue())
        {
            await using var group = await StartAsync();
            var rounds = new PeerRounds(group, chance);
            // Replace the group regularly: damage from a round persists, and a growing state slows rounds down.
            for (var left = RoundsOfAGroup; left > 0 && ShouldContinue(); left--)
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

    private static async Task<IPeerGroup> StartAsync() => ChaosScript.Peer switch
    {
        "dotnext" => await DotNextGroup.StartAsync(SnapshotEntries),
        "swarmnet" => await SwarmnetGroup.StartAsync(SnapshotEntries),
        _ => throw new InvalidOperationException("run scripts/chaos.sh --peer"),
    };
}
