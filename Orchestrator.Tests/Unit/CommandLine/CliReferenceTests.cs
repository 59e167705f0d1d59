using System.CommandLine;
using System.Text.RegularExpressions;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.CommandLine.Completion;
using Orchestrator.Client.Commands;
using Orchestrator.Executable.EntryPoints;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.CommandLine;

public sealed class CliReferenceTests
{
    [Test]
    public void The_reference_matches_the_command_tree()
    {
        var path = Path.Combine(SourceTree.RootDirectory, "docs/reference/cli.md");
        var page = new ReferencePage([DaemonCommand.Create(), SampleCommand.Create()]).Render();
        if (Environment.GetEnvironmentVariable("REWRITE") == "1")
            File.WriteAllText(path, page);
        else
            Assert.That(File.ReadAllText(path), Is.EqualTo(page), "run this test with REWRITE=1");
    }

    [TestCase("service create")]
    [TestCase("service update")]
    [TestCase("daemon")]
    public void Every_flag_of_a_large_command_is_in_a_section(string path)
    {
        var command = path == "daemon" ? DaemonCommand.Create() : Find(path).Entry.Build!();
        var ungrouped = command.Options.Where(option => FlagSections.Of(option) == FlagSection.None);
        Assert.That(ungrouped.Select(option => option.Name), Is.Empty);
    }

    [TestCase("", "stack deploy")]
    [TestCase("service create", "--domain")]
    [TestCase("service update", "--image")]
    [TestCase("volume backup", "--schedule")]
    [TestCase("init", "--advertise-addr")]
    [TestCase("daemon", "--runtime")]
    public async Task Long_help_leads_with_everyday_use(string path, string expected)
    {
        var help = await CliRun.RunAsync(
            context => context, $"{path} --help".Trim().Split(' '), [DaemonCommand.Create()], default);
        var firstList = help.Out.Split("\n\n").First(block => Regex.IsMatch(block, "^.*([Oo]ptions|commands):"));
        Assert.That(firstList, Does.StartWith("Everyday").And.Contain($" {expected} "));
    }

    [Test]
    public void Every_everyday_command_exists() =>
        Assert.That(CommonHelp.Commands.Where(path => Find(path).Entry.Build is null), Is.Empty);

    [Test]
    public void Every_top_level_command_has_a_topic() => Assert.That(
        Catalog.Root.Children.Where(entry => entry is { Hidden: false, Topic: null }).Select(entry => entry.Name), Is.Empty);

    [TestCase("hook", "webhook")]
    [TestCase("hook create", "webhook create")]
    [TestCase("hook list", "webhook ls")]
    [TestCase("service hook", "service webhook")]
    public async Task The_old_and_the_new_name_run_the_same_command(string oldName, string newName)
    {
        var help = await CliRun.RunAsync([.. newName.Split(' '), "--help"]);
        Assert.That(help.ExitCode, Is.Zero, help.Error);
        Assert.That(help.Out, Does.Contain($"Usage:\n  swarmnet {newName} ").And.Contain($"swarmnet {oldName}"));
        Assert.That(await CliRun.RunAsync([.. oldName.Split(' '), "--help"]), Is.EqualTo(help));
    }

    [TestCase("hook del", "deliveries")]
    [TestCase("webhook del", "deliveries")]
    [TestCase("service hook --l", "--ls")]
    [TestCase("service webhook --l", "--ls")]
    public async Task Completion_follows_the_old_and_the_new_name(string typed, string expected)
    {
        var completer = new Completer(Catalog.Root, (_, _) => Task.FromResult<IReadOnlyList<string>>([]));
        Assert.That(await completer.CandidatesAsync(typed.Split(' ')), Is.EqualTo([expected]));
    }

    [TestCase("dae", "daemon")]
    [TestCase("daemon --runt", "--runtime")]
    [TestCase("sample ", "web")]
    [TestCase("sample web --p", "--port")]
    public async Task Host_commands_are_completed(string typed, string expected)
    {
        var completer = new Completer(Catalog.Root, (_, _) => Task.FromResult<IReadOnlyList<string>>([]))
        {
            HostCommands = [DaemonCommand.Create(), SampleCommand.Create()],
        };
        Assert.That(await completer.CandidatesAsync(typed.Split(' ')), Is.EqualTo([expected]));
    }

    [TestCase("help service ls", 0, "swarmnet service ls")]
    [TestCase("service help ls", 0, "swarmnet service ls")]
    [TestCase("help daemon", 0, "--runtime")]
    [TestCase("--help sample web --port x", 0, "swarmnet sample web")]
    [TestCase("help sample web --port", 0, "swarmnet sample web")]
    [TestCase("help service rm -- web", 0, "swarmnet service rm")]
    [TestCase("help service create --name web nginx", 0, "swarmnet service create")]
    [TestCase("help bogus", 2, "unknown command: swarmnet bogus")]
    [TestCase("sample bogus", 2, "unknown command: swarmnet sample bogus")]
    [TestCase("login -pPASSWORD", 2, "unknown flag: -p\n")]
    public async Task Help_and_usage_errors_name_the_command_or_flag(string typed, int exitCode, string expected)
    {
        var outcome = await CliRun.RunAsync(
            context => context, typed.Split(' '), [DaemonCommand.Create(), SampleCommand.Create()], default);
        Assert.That(outcome.Out + outcome.Error, Does.Contain(expected).And.Not.Contain("PASSWORD"));
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode));
    }

    private static FoundCommand Find(string path) =>
        CommandFinder.Find(Catalog.Root, path.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    private sealed class ReferencePage(Command[] hosts)
    {
        private readonly List<string> _blocks = [];

        public string Render()
        {
            _blocks.Add("# CLI reference");
            _blocks.Add("<!-- Generated from the command tree: run CliReferenceTests with REWRITE=1. -->");
            _blocks.Add("`swarmnet COMMAND --help` and `man swarmnet` show the same text.");
            var topics = HelpWriter.TopicsOf(Find(""), hosts).ToList();
            foreach (var topic in topics)
                AddTable(topic.Key, topic.Select(entry => (Link(entry.Name), entry.Summary)));
            _blocks.Add("## Global options");
            _blocks.Add("Global options go before the command.");
            AddFlags(HelpWriter.Globals);
            _blocks.Add("## Exit codes");
            AddTable("Code", HelpWriter.ExitCodes.Select(row => (row.Key, row.Value)));
            foreach (var topic in topics)
            {
                _blocks.Add($"## {topic.Key}");
                foreach (var entry in topic)
                    if (hosts.FirstOrDefault(host => host.Name == entry.Name) is { } host)
                        AddCommand(host, host.Name, []);
                    else
                        AddEntry(entry.Name);
            }
            return string.Join("\n\n", _blocks) + "\n";
        }

        private void AddEntry(string path)
        {
            var found = Find(path);
            if (found.Entry.Build is { } build)
            {
                AddCommand(build(), path, found.Aliases);
                return;
            }
            AddHeading(path, found.Entry.Summary, $"swarmnet {path} COMMAND", found.Aliases);
            var children = found.Entry.Children.Where(child => !child.Hidden)
                .Select(child => (Path: $"{path} {child.Name}", Shortcut: ShortcutOf(child), child.Summary))
                .ToList();
            AddTable("Command", children.Select(child => (Link(child.Path, child.Shortcut), child.Summary)));
            foreach (var child in children.Where(child => child.Shortcut is null))
                AddEntry(child.Path);
        }

        private void AddCommand(Command command, string path, IReadOnlyList<string> aliases)
        {
            AddHeading(path, command.Description ?? "", HelpWriter.UsageOf(command, path), aliases);
            if (command is CliCommand { Examples.Count: > 0 } own)
                _blocks.AddRange(["**Examples**", $"```sh\n{string.Join('\n', own.Examples)}\n```"]);
            foreach (var section in HelpWriter.SectionsOf(command))
            {
                _blocks.Add($"**{section.Key.Title()}**");
                AddFlags(section.Select(HelpWriter.Describe));
            }
            foreach (var subcommand in command.Subcommands.Where(subcommand => !subcommand.Hidden))
                AddCommand(subcommand, $"{path} {subcommand.Name}", []);
        }

        private void AddHeading(string path, string description, string usage, IReadOnlyList<string> aliases)
        {
            _blocks.AddRange([$"### swarmnet {path}", $"{Escape(description).TrimEnd('.')}.", $"```text\n{usage}\n```"]);
            if (aliases.Count > 0)
                _blocks.Add($"Aliases: {string.Join(", ", aliases.Select(alias => $"`swarmnet {alias}`"))}");
        }

        private void AddFlags(IEnumerable<KeyValuePair<string, string>> flags) => AddTable(
            "Flag", flags.Select(flag => ($"`{flag.Key.Trim().Replace("|", @"\|", StringComparison.Ordinal)}`", flag.Value)));

        private void AddTable(string header, IEnumerable<(string Name, string Description)> rows) => _blocks.Add(
            $"| {header} | Description |\n|---|---|\n" + string.Join('\n', rows.Select(row => $"| {row.Name} | {Escape(row.Description)} |")));

        /// <summary>"swarm init" links to "init", so that each command is described once.</summary>
        private static string? ShortcutOf(CommandEntry entry) =>
            Catalog.Root.Children.FirstOrDefault(top => top.Build is not null && top.Build == entry.Build)?.Name;

        private static string Link(string path, string? target = null) =>
            $"[`{path}`](#swarmnet-{(target ?? path).Replace(' ', '-')})";

        private static string Escape(string text) => Regex.Replace(text.Replace('\n', ' '), @"[\\|*<~$`]", @"\$0");
    }
}
