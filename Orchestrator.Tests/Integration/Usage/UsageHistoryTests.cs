using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Usage;

/// <summary>Real samples on three managers. It waits for several steps of 10 s, and for one of a minute.</summary>
[Category("Long")]
internal sealed class UsageHistoryTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Test]
    public async Task The_history_outlives_the_leader_reaches_it_again_and_is_removed_on_demotion()
    {
        await using DaemonGroup managers = [];
        for (var host = 1; host <= 3; host++)
            managers.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = $"m{host}" }));
        await managers.FormAsync();
        await managers[0].Api.CreateAsync(ServiceSpecs.Service("web", 3, "sleep", "6000"));
        var nodes = await managers[0].Api.ReadAsync("/nodes");
        var leader = managers.Single(manager => manager.Hostname == GroupReadings.Leader(nodes));
        var other = managers.First(manager => manager != leader);
        await UntilAsync(other, "a follower's copy", history => history["Memory"]!.AsArray().Any(value => (double?)value > 0));

        await leader.Kill9Async();
        var killedAt = TimeProvider.System.GetUtcNow();
        await UntilAsync(other, "a sample of the new leader", history => history["Tasks"]!.AsArray()
            .Where((_, i) => ((DateTimeOffset)history["Start"]!).AddSeconds(i * 10) > killedAt).Any(value => value is not null));
        (await other.SwarmnetAsync("service", "scale", "-d", "web=1")).Succeeded();
        await UntilAsync(other, "the scaling", HasBothMarks);
        await leader.StartAgainAsync();
        await leader.WaitReachableAsync(3);
        await UntilAsync(leader, "the backfill", HasBothMarks);

        var folder = Path.Combine(leader.DataDirectory, "history");
        await Eventually.True("the files", () => Directory.Exists(folder), Patience);
        (await other.SwarmnetAsync("node", "demote", leader.Hostname)).Succeeded();
        await Eventually.True("their removal", () => !Directory.Exists(folder));

        static bool HasBothMarks(JsonNode history) => history["Marks"]!.AsArray() is var marks
            && marks.Any(mark => (int?)mark!["Revision"] == 1) && marks.Any(mark => (int?)mark!["ToReplicas"] == 1);
    }

    private static Task<ApiAnswer> UntilAsync(DaemonProcess manager, string what, Func<JsonNode, bool> holds) => Eventually.Get(
        what, () => manager.Api.GetAsync("/swarmnet/v1/services/web/usage?period=600"),
        answer => answer.Status == 200 && holds(answer.Json), Patience);
}
