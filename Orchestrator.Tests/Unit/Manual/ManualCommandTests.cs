using System.CommandLine;
using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Commands;
using Orchestrator.Executable.EntryPoints;
using Orchestrator.NodeAgent.Gateway.Proxy;

namespace Orchestrator.Tests.Unit.Manual;

/// <summary>Reads the manual's commands with the CLI's own parser.</summary>
public sealed class ManualCommandTests
{
    private const string Word = """(?:'[^']*'|"(?:\\.|[^"\\])*"|\$\([^)]*\)|[^\s'"|;&<>)])+""";

    /// <summary>The lookahead lets a command contain another one, as in <c>$(swarmnet ...)</c>.</summary>
    private static readonly Regex Invocation =
        new($@"(?:^|[|;&(]|sudo |run: |ssh \S+ |[A-Z_]+=\S+ |^ *- ) *(?:\./)?swarmnet(?=(?: +(?!#|2>)({Word}))+)");

    private static readonly Command[] HostCommands = [DaemonCommand.Create(), SampleCommand.Create(), new(ProxyOptions.Command)];

    [Test]
    public void The_CLI_accepts_every_command_of_the_manual()
    {
        var errors = from page in MarkdownPage.All
            where page.Name.Split('/') is not ["docs", "internals", ..]
            from error in Errors(page)
            select $"{page.Name}: {error}";
        Assert.That(string.Join('\n', errors), Is.Empty);
    }

    [Test]
    public void Every_flag_that_a_guide_names_alone_exists()
    {
        var known = Commands(Catalog.Root).Concat(HostCommands).SelectMany(command => command.Options)
            .SelectMany(option => option.Aliases.Append(option.Name)).Concat(GlobalOptions.Names).ToHashSet();
        var named = (from page in MarkdownPage.All
            where page.IsGuide
            from span in page.CodeSpans
            where span.StartsWith("--", StringComparison.Ordinal)
            from flag in Regex.Matches(span, @"(?<!\S)--[a-z0-9-]+(?=[ =]|$)")
            select (page.Name, Flag: flag.Value)).ToList();
        Assert.That(named, Is.Not.Empty);
        Assert.That(named.Where(use => !known.Contains(use.Flag)), Is.Empty);
    }

    [TestCase("`swarmnet service destroy web`", "unknown command")]
    [TestCase("`stack deploy --quick`", "unknown flag: --quick")]
    [TestCase("```console\nhost1# echo a | swarmnet -n blue secret create \\\n  --quick a -\n```", "unknown flag: --quick")]
    [TestCase("```sh\nswarmnet service rm $(swarmnet service ls --ids)\n```", "unknown flag: --ids")]
    [TestCase("```sh\nswarmnet service ps # web\n```", "0 arguments")]
    [TestCase("```sh\nsudo swarmnet daemon --runtime\n```", "needs a value")]
    public void Wrong_commands_are_found(string text, string expected) =>
        Assert.That(Errors(new MarkdownPage("docs/deploy/page.md", text)).Single(), Does.Contain(expected));

    private static IEnumerable<string> Errors(MarkdownPage page)
    {
        // Guides leave out the program's name in running text.
        var spans = page.CodeSpans.Select(span => page.IsGuide && StartsWithCommand(span) ? $"swarmnet {span}" : span);
        return Errors(page.CodeLines, isComplete: true).Concat(Errors(spans, isComplete: false));
    }

    private static bool StartsWithCommand(string span) =>
        CommandFinder.Find(Catalog.Root, span.Split(' ')).Entry.Build is not null;

    private static IEnumerable<string> Errors(IEnumerable<string> lines, bool isComplete) =>
        from line in lines
        from match in Invocation.Matches(line)
        let error = Error([.. match.Groups[1].Captures.Select(word => word.Value)], isComplete)
        where error is not null
        select $"{line}: {error}";

    /// <param name="isComplete">false in running text, which may omit arguments and the last flag's value</param>
    private static string? Error(string[] words, bool isComplete)
    {
        try
        {
            var globals = GlobalOptions.Read(isComplete ? words : [.. words, "MORE"]);
            var found = CommandFinder.Find(Catalog.Root, globals.Args);
            var rest = found.Args.ToArray();
            Command? command = found.Entry.Build?.Invoke();
            IEnumerable<Command> children = found.Depth == 0 ? HostCommands : [];
            while (children.FirstOrDefault(one => one.Name == rest.FirstOrDefault()) is { } child)
                (command, children, rest) = (child, child.Subcommands, rest[1..]);
            if (command is null)
                return rest is [var next, ..] && char.IsLower(next[0]) ? $"unknown command {next}" : null;

            var own = command as CliCommand;
            var parsed = new ArgumentNormalizer(command, found.Path, own?.StopsAtFirstArgument ?? false) { Globals = globals };
            var count = parsed.Read(rest).Arguments.Count;
            var isCounted = isComplete && !parsed.HelpRequested;
            return isCounted && (count < own?.Usage.Min || count > own?.Usage.Max) ? $"{count} arguments" : null;
        }
        catch (CliException e)
        {
            return e.Message;
        }
    }

    private static IEnumerable<Command> Commands(CommandEntry entry) =>
        entry.Build is null ? entry.Children.SelectMany(Commands) : [entry.Build()];
}
