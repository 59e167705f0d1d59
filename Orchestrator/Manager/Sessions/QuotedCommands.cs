namespace Orchestrator.Manager.Sessions;

/// <summary>Removes the values that an error repeats from a task's commands, because viewers read errors. Pure.
/// </summary>
internal static class QuotedCommands
{
    private const string Hidden = HiddenValues.Placeholder;

    public static string Hide(string error, TaskTemplate template) => template.AllContainers()
        .SelectMany(container => new[] { container.Command.AddRange(container.Args), CheckOf(container) })
        .SelectMany(ReplacementsOf).OrderByDescending(pair => pair.Text.Length)
        .Aggregate(error, (text, pair) => text.Replace(pair.Text, pair.Shown, StringComparison.Ordinal));

    private static ImmutableArray<string> CheckOf(ContainerSpec container) =>
        container.Health?.Test is [_, .. var command] ? command : [];

    private static IEnumerable<(string Text, string Shown)> ReplacementsOf(ImmutableArray<string> command)
    {
        // A whole command line was given as the program's name. The engine repeats it, also as a string of Go.
        if (command is [var line, ..] && line.Split(' ', 2) is [var program, [_, ..]])
        {
            yield return (line, $"{program} {Hidden}");
            yield return (line.Replace(@"\", @"\\", StringComparison.Ordinal)
                .Replace("\"", "\\\"", StringComparison.Ordinal), $"{program} {Hidden}");
        }
        // Programs repeat an option that they do not know.
        var unquoted = command.Select(word => string.Concat(word.Split('"', '\'')));
        foreach (var option in unquoted.SelectMany(word => word.Split(' ', '\t', '\n', ';')))
            if (option.Split('=', 2) is [['-', ..] name, [_, ..]])
                yield return (option, $"{name}={Hidden}");
    }
}
