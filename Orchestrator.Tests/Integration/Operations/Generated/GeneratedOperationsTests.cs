using System.Collections.Concurrent;
using System.Globalization;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Plays generated scripts. They use only the CLI and outside clients, so any release can be tested.</summary>
[Category("Lab"), Category("Long"), Category("Quiet")]
[NonParallelizable]
internal sealed class GeneratedOperationsTests
{
    public const int OperationsPerSeed = 45;

    public static readonly int[] DefaultSeeds = [.. Enumerable.Range(1, 12)];

    [Test]
    public Task A_short_script_keeps_the_properties() => PlayAsync([Script.Generate(seed: 0, count: 5)], replays: 0);

    [Test]
    public Task Long_scripts_keep_the_properties()
    {
        var replays = int.Parse(Setting("REPLAYS") ?? "8", CultureInfo.InvariantCulture);
        if (Setting("SCRIPT") is { } text)
            return PlayAsync(text.Split(';').Select(Script.Parse), replays);
        var seeds = Setting("SEEDS")?.Split(',').Select(seed => int.Parse(seed, CultureInfo.InvariantCulture));
        return PlayAsync((seeds ?? DefaultSeeds).Select(seed => Script.Generate(seed, OperationsPerSeed)), replays);
    }

    private static string? Setting(string name) => Environment.GetEnvironmentVariable($"SWARMNET_OPERATIONS_{name}");

    /// <summary>Scripts run side by side, because each spends much of its time waiting.</summary>
    private static async Task PlayAsync(IEnumerable<Script> scripts, int replays)
    {
        if (Programs.Find("restic") is null || !File.Exists("/usr/sbin/dockerd"))
            Assert.Ignore("needs restic and /usr/sbin/dockerd");
        var failures = new ConcurrentQueue<string>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount + 2 };
        await Parallel.ForEachAsync(scripts, options, async (script, _) =>
        {
            var name = $"generated-{script.Seed}";
            var violations = await ScriptRun.PlayAsync(script, name);
            if (violations.IsEmpty)
                return;
            var first = violations[0];
            var shrinker = new Shrinker(
                async candidate => (await ScriptRun.PlayAsync(candidate, $"{name}-replay")).Any(found => found.Kind == first.Kind),
                replays);
            var shortest = await shrinker.ShrinkAsync(script with { Rounds = script.Rounds[..(first.Round + 1)] });
            failures.Enqueue($"{name}:\n{string.Join('\n', violations)}\nSWARMNET_OPERATIONS_SCRIPT='{shortest}'");
        });
        if (!failures.IsEmpty)
            Assert.Fail(string.Join("\n\n", failures));
    }
}
