namespace Orchestrator.Client.CommandLine;

/// <param name="Depth">the number of words in the command's path</param>
/// <param name="Aliases">the other full paths of the command</param>
internal sealed record FoundCommand(
    CommandEntry Entry, IReadOnlyList<string> Args, int Depth, string Path, IReadOnlyList<string> Aliases);

internal static class CommandFinder
{
    public static FoundCommand Find(CommandEntry root, IReadOnlyList<string> words)
    {
        var entry = root;
        var depth = 0;
        string[] paths = [""];
        while (entry.Build is null && depth < words.Count && Child(entry, words[depth]) is { } child)
        {
            entry = child;
            paths = [.. paths.SelectMany(
                _ => child.Aliases.Prepend(child.Name), (path, name) => $"{path} {name}".TrimStart())];
            depth++;
        }
        return new FoundCommand(entry, words.Skip(depth).ToList(), depth, paths[0], paths[1..]);
    }

    private static CommandEntry? Child(CommandEntry entry, string name) =>
        entry.Children.FirstOrDefault(child => child.Matches(name));

    /// <summary>Prints a group's help or the top-level help. An unknown word is an error.</summary>
    public static int ShowGroup(FoundCommand found, CliContext context)
    {
        var hostCommands = found.Depth == 0 ? context.HostCommands.ToList() : [];
        if (found.Args.Count == 0 || found.Args[0] is "--help" or "-h" or "help")
        {
            HelpWriter.WriteGroup(context.Out, found, hostCommands);
            return ExitCode.Ok;
        }
        var typed = found.Args[0];
        var known = found.Entry.Children.Where(child => !child.Hidden).Select(child => child.Name)
            .Concat(hostCommands.Where(host => !host.Hidden).Select(host => host.Name));
        var prefix = found.Path.Length == 0 ? "swarmnet" : $"swarmnet {found.Path}";
        throw CliException.Usage(
            $"unknown {(typed.StartsWith('-') ? "flag" : "command")}: {prefix} {typed}",
            null,
            Suggestions.DidYouMean(typed, known) ?? $"See: {prefix} --help");
    }
}
