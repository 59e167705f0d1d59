using System.CommandLine;
using System.Globalization;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.CommandLine;

internal static class HelpWriter
{
    public static int WriteCommand(TextWriter output, Command command, string path, IReadOnlyList<string> aliases)
    {
        output.WriteLine(command.Description);
        WriteExamples(output, (command as CliCommand)?.Examples ?? []);
        WriteUsage(output, UsageOf(command, path), aliases);
        WriteRows(output, "Commands:", command.Subcommands.Where(sub => !sub.Hidden)
            .Select(sub => new KeyValuePair<string, string>(sub.Name, sub.Description ?? "")));
        WriteRows(output, "Everyday options:", CommonHelp.FlagsOf(path)
            .Select(name => Describe(command.Options.Single(option => option.Name == name))));
        foreach (var section in SectionsOf(command))
            WriteRows(output, $"{section.Key.Title()}:", section.Select(Describe));
        return ExitCode.Ok;
    }

    public static void WriteGroup(TextWriter output, FoundCommand found, IReadOnlyList<Command> hostCommands)
    {
        var entry = found.Entry;
        var path = found.Path.Length == 0 ? "swarmnet" : $"swarmnet {found.Path}";
        output.WriteLine(entry.Summary);
        if (found.Depth == 0)
            WriteExamples(
                output, ["swarmnet machine add root@host1 root@host2", "swarmnet stack deploy -c compose.yaml shop",
                    "swarmnet service create --name web --replicas 3 nginx"]);
        WriteUsage(output, $"{path} COMMAND", found.Aliases);
        if (found.Depth == 0)
            WriteRows(output, "Everyday commands:", CommonHelp.Commands
                .Select(name => KeyValuePair.Create(name, CommandFinder.Find(entry, name.Split(' ')).Entry.Summary)));
        foreach (var topic in TopicsOf(found, hostCommands))
            WriteRows(output, $"{topic.Key}:", topic.Select(child => KeyValuePair.Create(child.Name, child.Summary)));
        if (found.Depth == 0)
        {
            WriteRows(output, "Global options (before the command):", Globals);
            WriteRows(output, "Exit codes:", ExitCodes);
        }
        output.WriteLine();
        output.WriteLine($"Run \"{path} COMMAND --help\" for more about a command.");
    }

    public static string UsageOf(Command command, string path)
    {
        var arguments = command.Subcommands.Count > 0 ? "COMMAND" : (command as CliCommand)?.Usage.Text;
        return $"swarmnet {path}{(command.Options.Count > 0 ? " [OPTIONS]" : "")} {arguments}".TrimEnd();
    }

    public static IEnumerable<IGrouping<FlagSection, Option>> SectionsOf(Command command) => command.Options
        .Where(option => !option.Hidden)
        .OrderBy(FlagSections.Of).ThenBy(option => option.Name, StringComparer.Ordinal)
        .GroupBy(FlagSections.Of);

    /// <returns>the visible commands of a group, keyed by heading</returns>
    public static IEnumerable<IGrouping<string, CommandEntry>> TopicsOf(
        FoundCommand group, IEnumerable<Command> hostCommands) => hostCommands
        .Select(host => new CommandEntry(host.Name, host.Description ?? "", CommandTopic.Host) { Hidden = host.Hidden })
        .Concat(group.Entry.Children)
        .Where(child => !child.Hidden)
        .OrderBy(child => group.Depth == 0 ? child.Topic : null)
        .GroupBy(child => group.Depth == 0 && child.Topic is { } topic ? $"{topic} commands" : "Commands");

    public static IEnumerable<KeyValuePair<string, string>> Globals =>
    [
        new("-H, --host address", "Daemon to connect to: unix:///path.sock, tcp://host:port or ssh://user@host\n"
            + $"(default: {ApiAddress.Variable} if set, otherwise {ApiAddress.Default})"),
        new("    --context name", "Cluster to connect to, or several as a,b; may also follow the command\n"
            + $"(default: {AddressSelection.ContextVariable} if set, otherwise the current context)"),
        new("-n, --namespace name", "Namespace of services, stacks, networks, volumes, secrets and configs; may also\n"
            + $"follow the command (default: {GlobalOptions.NamespaceVariable}, or that of the context or credential)"),
        new("-v, --version", "Print the client and daemon versions"),
    ];

    public static IEnumerable<KeyValuePair<string, string>> ExitCodes => ExitCode.Table.Select(
        pair => new KeyValuePair<string, string>(pair.Key.ToString(CultureInfo.InvariantCulture), pair.Value));

    private static void WriteUsage(TextWriter output, string usage, IReadOnlyList<string> aliases)
    {
        WriteSection(output, "Usage:", [usage]);
        if (aliases.Count > 0)
            WriteSection(output, "Aliases:", [string.Join(", ", aliases.Select(alias => $"swarmnet {alias}"))]);
    }

    private static void WriteExamples(TextWriter output, IReadOnlyList<string> examples) =>
        WriteSection(output, examples.Count == 1 ? "Example:" : "Examples:", examples);

    public static KeyValuePair<string, string> Describe(Option option)
    {
        var alias = option.Aliases.FirstOrDefault(name => name.Length == 2);
        var names = alias is null ? $"    {option.Name}" : $"{alias}, {option.Name}";
        return new(option.HelpName is { } value ? $"{names} {value}" : names, option.Description ?? "");
    }

    private static void WriteRows(TextWriter output, string title, IEnumerable<KeyValuePair<string, string>> rows)
    {
        var list = rows.ToList();
        var width = list.Select(row => row.Key.Length).DefaultIfEmpty().Max() + 3;
        WriteSection(output, title, [.. list.SelectMany(row => row.Value.Split('\n').Select((line, index) =>
            index == 0 ? (row.Key.PadRight(width) + line).TrimEnd() : new string(' ', width) + line))]);
    }

    private static void WriteSection(TextWriter output, string title, IReadOnlyList<string> lines)
    {
        if (lines.Count == 0)
            return;
        output.WriteLine();
        output.WriteLine(title);
        foreach (var line in lines)
            output.WriteLine($"  {line}");
    }
}
