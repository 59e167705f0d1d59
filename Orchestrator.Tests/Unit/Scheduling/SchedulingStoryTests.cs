using System.Text.RegularExpressions;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Golden tests for the scenarios in <c>Testdata/scheduling</c>. <c>REWRITE=1</c> regenerates them.</summary>
public sealed class SchedulingStoryTests
{
    private const string Folder = "scheduling";

    public static IEnumerable<string> Stories => Tests.Unit.Builders.Stories.Names(Folder);

    [TestCaseSource(nameof(Stories))]
    public void A_story_goes_as_it_is_written(string name) => Tests.Unit.Builders.Stories.Check(Folder, name, SchedulingStory.Play);

    [Test]
    public void The_scenarios_named_in_the_scheduler_documentation_exist() => Assert.That(
        Regex.Matches(File.ReadAllText(Path.Combine(SourceTree.RootDirectory, "docs/internals/scheduler.md")), @"`([a-z-]+)\.txt`")
            .Select(match => match.Groups[1].Value).Distinct(),
        Is.SubsetOf(Stories));

    [Test]
    public void There_are_stories() => Assert.That(Stories.Count(), Is.GreaterThanOrEqualTo(8));
}
