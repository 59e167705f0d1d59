using System.Globalization;

namespace Orchestrator.Tests.Integration.Differential;

/// <summary>Sends the same commands of the stock Docker client to Swarm mode and to swarmnet, and compares the exit codes
/// and the settled clusters. Recordings stand in for Swarm mode; a seed without one runs on both.</summary>
[Category("Lab"), NonParallelizable]
internal sealed class SwarmDifferentialTests
{
    private const int RecordedSeeds = 16;
    private const int CommandsPerSeed = 36;

    private static readonly string Recordings =
        Path.Combine(Programs.RepositoryRoot, "Orchestrator.Tests", "Testdata", "differential");

    private static IEnumerable<int> LongSeeds() =>
        Environment.GetEnvironmentVariable("SWARMNET_DIFFERENTIAL_SEEDS") is { Length: > 0 } seeds
            ? seeds.Split(',').Select(seed => int.Parse(seed, CultureInfo.InvariantCulture))
            : Enumerable.Range(1, RecordedSeeds);

    [Test]
    public Task Commands_have_the_results_of_Swarm_mode() => CompareAsync(seed: 1);

    [Test, Category("Long")]
    public Task Every_seed_has_the_results_of_Swarm_mode([ValueSource(nameof(LongSeeds))] int seed) => CompareAsync(seed);

    [Test]
    public void Every_accepted_difference_is_in_the_manual()
    {
        var manual = File.ReadAllText(Path.Combine(Programs.RepositoryRoot, "docs", "reference", "swarm-mode.md"));
        var accepted = Directory.GetFiles(Recordings).SelectMany(file => Transcript.Parse(File.ReadLines(file)))
            .Select(step => step.Listed).OfType<string>()
            .Union(ListedDifferences.All.Select(difference => difference.Situation));
        Assert.That(accepted.Where(situation => !manual.Contains($"\n| {situation} |", StringComparison.Ordinal)), Is.Empty);
    }

    private static async Task CompareAsync(int seed)
    {
        var (steps, file) = await LoadOrRecordAsync(seed);
        // Both endpoint modes must reach the same services.
        await using var cluster = await TestedCluster.StartSwarmnetAsync(endpointMode: seed % 2 == 1 ? "vip" : "dnsrr");
        foreach (var (index, step) in steps.Index())
        {
            var place = $"step {index + 1} of {file}:\n$ {step.Command}";
            var result = await cluster.RunAsync(step.Command);
            if (step.Listed is not null)
                continue;
            Assert.That(result.ExitCode, Is.EqualTo(step.ExitCode), $"The exit code differs in {place}\n{result.All}");
            await ExpectAsync(cluster, step.Facts, $"{place}\n{result.All}");
        }
    }

    private static async Task ExpectAsync(TestedCluster cluster, ImmutableSortedSet<string> facts, string place)
    {
        async Task<string> DifferencesAsync()
        {
            var seen = await cluster.ObserveAsync();
            return seen.IsSettled ? string.Concat(Transcript.Changes(facts, seen.Facts).Select(line => $"\n{line}")) : $"\n{seen}";
        }

        await Eventually.Get(
            $"Swarm mode's result (-) instead of swarmnet's (+) in {place}", DifferencesAsync, lines => lines.Length == 0,
            pauseMs: 100);
    }

    private static async Task<(List<RecordedStep> Steps, string File)> LoadOrRecordAsync(int seed)
    {
        var isRewrite = Environment.GetEnvironmentVariable("REWRITE") == "1";
        var file = Path.Combine(Recordings, $"{seed}.txt");
        if (!isRewrite && File.Exists(file))
            return (Transcript.Parse(File.ReadLines(file)), file);
        var steps = await SwarmRecorder.RecordAsync(seed, CommandsPerSeed);
        if (!isRewrite)
            file = Path.Combine(Programs.RepositoryRoot, "artifacts", "test-results", "differential", $"{seed}.txt");
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllLinesAsync(file, Transcript.Format(steps));
        return (steps, file);
    }
}
