using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Controllers, agents and commands know no releases and no log formats.</summary>
[Category("Slow")]
public sealed partial class ReleaseNameTests
{
    private static readonly string[] Replay =
    [
        "Control/Store/StateStore.cs", "Control/Store/StateBuilder.cs", "Control/Store/StateSnapshot.cs",
        "Control/Store/StoreEvents.cs", "Control/Store/QueueEvents.cs", "Control/Store/Transaction.cs",
        "Control/Store/SerializedState.cs",
    ];

    [Test]
    public void Only_replay_stored_data_and_the_gate_name_a_format_or_a_release()
    {
        var offences =
            from file in SourceTree.Product
            where !file.IsIn(Replay) && Path.GetFileName(file.Folder) is not ("StoredData" or "Upgrades")
            from name in Names().Matches(file.Text.Replace("///", "", StringComparison.Ordinal).Replace("//", "", StringComparison.Ordinal))
            select $"{file.Path}: {name.Value}";
        Assert.That(offences, Is.Empty);
    }

    [TestCase("if (state.Format < Formats.Networks)", true), TestCase("if (state.Format < 19)", true)]
    [TestCase("Agents before version\n 0.4 ignore this", true), TestCase("Since 0.5", true), TestCase("log format 17", true)]
    [TestCase("class LegacyDrains", true), TestCase("Version05Defaults", true)]
    [TestCase("using System.Formats.Tar;", false), TestCase("such as 0.5 or 2", false), TestCase("version 0.0.4", false)]
    [TestCase("iptables-legacy", false), TestCase("restic version 0.17", false)]
    public void The_rule_tells_releases_from_other_numbers(string text, bool isName) =>
        Assert.That(Names().IsMatch(text), Is.EqualTo(isName));

    [GeneratedRegex(@"(?<!System\.)\bFormats\.[A-Z]\w+|\.Format\s*(is\s*)?[<>]=?\s*\d+|\b[Ff]ormat\s+\d+\b|\bLegacy|Version0\d"
        + @"|\b(?i:versions?|releases?|swarmnet|since|before|until)\s+0\.[1-9]\b")]
    private static partial Regex Names();
}
