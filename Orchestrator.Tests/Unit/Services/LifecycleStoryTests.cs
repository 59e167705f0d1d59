using System.Text.RegularExpressions;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Checks the lifecycle scenarios in <c>Testdata</c>. <c>REWRITE=1</c> regenerates them for review.</summary>
public sealed class LifecycleStoryTests
{
    private static readonly string[] Folders = ["replicated", "global", "jobs", "update", "restart", "reaper", "node"];

    public static IEnumerable<TestCaseData> Stories =>
        Folders.SelectMany(folder => Tests.Unit.Builders.Stories.Names(folder).Select(name => new TestCaseData(folder, name)));

    [TestCaseSource(nameof(Stories))]
    public void A_story_goes_as_it_is_written(string folder, string name) =>
        Tests.Unit.Builders.Stories.Check(folder, name, LifecycleStory.Play);

    [Test]
    public void The_swarm_mode_compatibility_table_lists_every_scenario() => Assert.That(
        Regex.Matches(File.ReadAllText(Path.Combine(SourceTree.RootDirectory, "docs/internals/services.md")), @"`([a-z]+/[a-z]+)\.txt`")
            .Select(match => match.Groups[1].Value).Distinct(),
        Is.EquivalentTo(Folders.SelectMany(folder => Tests.Unit.Builders.Stories.Names(folder).Select(name => $"{folder}/{name}"))));
}
