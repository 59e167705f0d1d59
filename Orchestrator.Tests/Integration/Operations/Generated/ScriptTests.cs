using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Tests of the generated operations test itself, without a lab.</summary>
internal sealed class ScriptTests
{
    [Test]
    public async Task Every_command_that_changes_something_is_drawn_or_excluded()
    {
        var folder = $"{Programs.RepositoryRoot}/Orchestrator.Tests/Integration/Operations/Generated";
        var source = string.Concat(Directory.GetFiles(folder, "*Operations.cs").Concat([$"{folder}/Hosts.cs", $"{folder}/Installation.cs"])
            .SelectMany(File.ReadLines).Where(line => !line.TrimStart().StartsWith("//", StringComparison.Ordinal)));
        var commands = await CommandCoverage.ListAsync();

        var forgotten = commands.Where(command => !CommandCoverage.IsReadOnly($"swarmnet {command}")
            && !CommandCoverage.Exclusions.ContainsKey(command.Split(' ')[0])
            && !Regex.IsMatch(source, $@"swarmnet {command}(?![\w-])"));

        Assert.That(commands.Select(command => command.Split(' ')[0]), Is.SupersetOf(CommandCoverage.Exclusions.Keys));
        Assert.That(forgotten, Is.Empty);
    }

    [Test]
    public void The_default_seeds_draw_the_whole_catalog()
    {
        var drawn = GeneratedOperationsTests.DefaultSeeds
            .SelectMany(seed => Script.Generate(seed, GeneratedOperationsTests.OperationsPerSeed).Rounds)
            .SelectMany(round => round).Select(draw => draw.Name);

        var all = Catalog.Operations.Concat<CatalogEntry>(Catalog.HostEvents).Select(entry => entry.Name);
        Assert.That(all.Except(drawn), Is.Empty);
    }

    [TestCase(0), TestCase(17), TestCase(30)]
    public async Task A_failure_shrinks_to_the_draws_that_cause_it(int firstRound)
    {
        var script = Script.Generate(seed: 1, count: 60);
        Draw[] causes = [script.Rounds[firstRound][0], script.Rounds[^1][^1]];
        var shrinker = new Shrinker(
            candidate => Task.FromResult(!causes.Except(candidate.Rounds.SelectMany(round => round)).Any()), maxReplays: 40);

        var shortest = await shrinker.ShrinkAsync(Script.Parse(script.ToString()));

        Assert.That(shortest.ToString(), Is.EqualTo($"1: {causes[0]} {causes[1]}"));
    }
}
