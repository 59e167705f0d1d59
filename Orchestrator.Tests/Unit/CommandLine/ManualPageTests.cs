using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands;

namespace Orchestrator.Tests.Unit.CommandLine;

[TestFixture]
public sealed class ManualPageTests
{
    private static readonly string[] Requests = [".TH", ".SH", ".SS", ".TP", ".PP", ".EX", ".EE", ".B"];

    [Test]
    public void Every_command_appears_once_with_its_options()
    {
        var lines = Page().Split('\n');
        foreach (var command in Visible(Catalog.Root).DistinctBy(entry => entry.Build).Select(entry => entry.Build!()))
        {
            var title = $".SS swarmnet {command.Path}".Replace("-", "\\-", StringComparison.Ordinal);
            Assert.That(lines.Count(line => line == title || line.StartsWith(title + " ", StringComparison.Ordinal)),
                Is.EqualTo(1), command.Path);
        }
        Assert.That(lines, Does.Contain("\\fB\\-\\-replicas uint\\fR"));
    }

    [Test]
    public void No_text_line_is_parsed_as_a_roff_request() => Assert.That(
        Page().Split('\n').Where(line => line.StartsWith('.')).Select(line => line.Split(' ')[0]).Distinct(),
        Is.SubsetOf(Requests));

    [Test]
    public void Quotes_and_dashes_are_escaped_so_commands_can_be_copied() => Assert.That(
        Page(), Does.Contain("\\-\\-format \\(aq{{.Hostname}} {{.Status}}\\(aq").And.Not.Match("['`^~]"));

    private static string Page()
    {
        var output = new StringWriter();
        ManualPage.Write(output, "1.2.3", Catalog.Root, []);
        return output.ToString();
    }

    private static IEnumerable<CommandEntry> Visible(CommandEntry group) => group.Children.Where(entry => !entry.Hidden)
        .SelectMany(entry => entry.Build is null ? Visible(entry) : [entry]);
}
