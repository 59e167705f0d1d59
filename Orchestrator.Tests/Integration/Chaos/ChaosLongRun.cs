namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>Injects faults for a given time. <c>scripts/chaos.sh</c> documents the environment variables.</summary>
[Explicit("needs scripts/chaos.sh"), Category("Long"), NonParallelizable]
internal sealed class ChaosLongRun
{
    /// <summary>The duration of each further fault, as a fraction of the first one's.</summary>
    private const double Share = 0.2;

    [Test]
    public async Task Faults_for_a_long_time()
    {
        var seed = ChaosScript.Seed();
        var faults = Named(ChaosScript.Faults);
        var result = new ChaosResult();
        foreach (var fault in faults)
        {
            var time = ChaosScript.Time * (fault == faults[0] ? 1 : Share);
            ChaosScript.Say($"{fault} for {time.TotalMinutes:0.##} min");
            fault.Require();
            await using var group = await ChaosGroup.StartAsync(fault.Surroundings, snapshotEntries: 500);
            var plan = new ChaosPlan(fault)
            {
                Seed = seed, Clients = 6, GoesOn = (rounds, elapsed) => rounds == 0 || elapsed < time,
            };
            var faultResult = await ChaosStory.TellAsync(plan, group);
            ChaosScript.Say($"{fault}: {faultResult}");
            result += faultResult;
        }
        ChaosScript.Say($"{result}: no acknowledged write lost, none applied twice, snapshots byte-equal");
        Assert.That(result.Acknowledged, Is.GreaterThan(0), "the clients did write");
    }

    private static ImmutableArray<Fault> Named(ImmutableArray<string> names) => names.IsEmpty
        ? Fault.All
        : [.. names.Select(name => Fault.All.Single(fault => fault.Name == name))];
}
