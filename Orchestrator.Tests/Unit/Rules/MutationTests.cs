using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>The patches of <c>scripts/simulation/mutations.sh</c> must apply to the current code.</summary>
public sealed class MutationTests
{
    private static readonly string Folder = Path.Combine(SourceTree.RootDirectory, "Orchestrator.Tests/Testdata/mutations");

    public static IEnumerable<string> Patches => Directory.EnumerateFiles(Folder, "*.patch").Select(path => Path.GetFileName(path)).Order();

    [TestCaseSource(nameof(Patches))]
    public void A_deliberate_bug_still_applies(string patch)
    {
        var parts = Regex.Split(File.ReadAllText(Path.Combine(Folder, patch)), "^--- a/", RegexOptions.Multiline).Skip(1).ToArray();
        Assert.That(parts, Is.Not.Empty);
        foreach (var lines in parts.Select(part => part.Split('\n')))
        {
            var source = File.ReadAllText(Path.Combine(SourceTree.RootDirectory, lines[0].Trim()));
            var hunks = Regex.Split(string.Join('\n', lines.Skip(2)), "^@@.*\n", RegexOptions.Multiline).Skip(1).ToArray();
            Assert.That(hunks, Is.Not.Empty);
            foreach (var hunk in hunks)
                Assert.That(source, Does.Contain(Before(hunk)));
        }
    }

    private static string Before(string hunk) =>
        string.Join('\n', hunk.TrimEnd('\n').Split('\n').Where(line => !line.StartsWith('+')).Select(line => line.Length > 0 ? line[1..] : ""));
}
