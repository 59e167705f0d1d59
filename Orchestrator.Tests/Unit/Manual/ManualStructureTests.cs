using System.Text.RegularExpressions;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Manual;

public sealed class ManualStructureTests
{
    private static IEnumerable<MarkdownPage> Guides => MarkdownPage.All.Where(page => page.IsGuide);

    [Test]
    public void Every_link_and_anchor_exists() => Assert.That(string.Join('\n', BrokenLinks(MarkdownPage.All)), Is.Empty);

    [Test]
    public void Broken_links_are_found()
    {
        var page = new MarkdownPage("docs/README.md", "# A `b`!\n[1](#a-b) [2](#c) [3](../LICENSE) [4](gone.md) `[5](x)`");
        Assert.That(BrokenLinks([page]), Is.EqualTo(["docs/README.md: docs/README.md#c", "docs/README.md: docs/gone.md#"]));
    }

    [Test]
    public void The_index_links_every_page_of_the_manual()
    {
        var linked = MarkdownPage.All.Single(page => page.Name == "docs/README.md").Links.Select(link => link.File);
        var pages = MarkdownPage.All.Select(page => page.Name).Where(name => name.Split('/') is ["docs", not "internals", _]);
        Assert.That(pages.Except(linked), Is.Empty);
    }

    [Test]
    public void The_guides_stay_short() =>
        Assert.That(Guides.Sum(page => Regex.Count(page.Text, @"\S+")), Is.InRange(1, 35_000));

    [Test]
    public void Every_guide_has_a_command_before_its_first_section() => Assert.That(
        Guides.Where(page => !Regex.IsMatch(page.Text.Split("\n## ")[0], "```(sh|console)")).Select(page => page.Name),
        Is.Empty);

    private static IEnumerable<string> BrokenLinks(IReadOnlyList<MarkdownPage> pages)
    {
        var anchors = pages.SelectMany(page => page.Anchors, (page, anchor) => (page.Name, anchor)).ToHashSet();
        return from page in pages
            from link in page.Links
            where link.Anchor.Length > 0 ? !anchors.Contains(link) : !Path.Exists($"{SourceTree.RootDirectory}/{link.File}")
            select $"{page.Name}: {link.File}#{link.Anchor}";
    }
}
