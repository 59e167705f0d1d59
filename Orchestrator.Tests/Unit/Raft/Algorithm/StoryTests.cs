namespace Orchestrator.Tests.Unit.Raft.Algorithm;

/// <summary>Golden tests for the scenarios in <c>Testdata/raft</c>. <c>REWRITE=1</c> regenerates them.</summary>
public sealed class StoryTests
{
    private const string Folder = "raft";

    public static IEnumerable<string> Stories => Tests.Unit.Builders.Stories.Names(Folder);

    [TestCaseSource(nameof(Stories))]
    public void A_story_goes_as_it_is_written(string name) => Tests.Unit.Builders.Stories.Check(Folder, name, Story.Play);

    [Test]
    public void There_are_stories() => Assert.That(Stories.Count(), Is.GreaterThanOrEqualTo(15));
}
