using System.Text.RegularExpressions;
using Orchestrator.Tests.Support.Compatibility;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Compatibility;

/// <summary>The upgrade notes and <c>allowed-differences.txt</c> list the same changes since version 0.4.</summary>
public sealed class UpgradeNotesTests
{
    private static readonly Version Baseline = new(0, 4);

    private static readonly string Notes =
        File.ReadAllText(Path.Combine(Programs.RepositoryRoot, "docs", "reference", "upgrade-notes.md"));

    private static readonly string Differences =
        File.ReadAllText(Path.Combine(Scripts.Folder, "allowed-differences.txt"));

    [Test]
    public void Every_allowed_difference_quotes_the_notes()
    {
        var blocks = Differences.Split("\n\n").Where(block =>
            AllowedDifference.Parse(block).Any(entry => Version.Parse(entry.Release.Split('-')[0]) >= Baseline));
        Assert.That(blocks.Where(block => Quotes(block).Length == 0), Is.Empty);
        var items = Items();
        Assert.That(Quotes(Differences).Where(quote => items.Count(item => Has(item, quote)) != 1), Is.Empty);
    }

    [Test]
    public void Every_change_and_required_action_is_an_allowed_difference()
    {
        var quotes = Quotes(Differences);
        Assert.That(Items().Where(item => !quotes.Any(quote => Has(item, quote))), Is.Empty);
    }

    private static bool Has(string item, string quote) => item.Contains(quote, StringComparison.Ordinal);

    private static string[] Quotes(string text) =>
        [.. Regex.Matches(text, "(?m)^  notes: (.+)$").Select(match => match.Groups[1].Value)];

    /// <summary>The list items and table rows, each on one line and without the targets of links.</summary>
    private static string[] Items() =>
    [
        .. from section in Regex.Split(Notes, "(?m)^#+ ")
           where IsAfterBaseline(section)
           from line in section.Replace("\n  ", " ", StringComparison.Ordinal).Split('\n')
           where Regex.IsMatch(line, "^[-|] ") && line != "| If | Then |"
           select Regex.Replace(line, @"\[([^\]]+)\]\([^)]+\)", "$1"),
    ];

    private static bool IsAfterBaseline(string section) => section.Split('\n')[0].Split(' ') switch
    {
        ["Coming", "from", var version, ..] => Version.Parse(version) >= Baseline,
        ["Changes", "in", var version] => Version.Parse(version) > Baseline,
        _ => false,
    };
}
