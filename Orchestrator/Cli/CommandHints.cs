namespace Orchestrator.Cli;

/// <summary>Adds global flags to the commands that a message suggests, so that they act on the same objects.</summary>
/// <param name="Flags">empty, or with a leading space</param>
/// <param name="IsAboutHost">the message is about the selected host's membership, and not another host's</param>
internal readonly record struct CommandHints(string Flags, bool IsAboutHost)
{
    public string Apply(string text) => Flags.Length == 0
        ? text
        : Commands.Catalog.Root.Children.Select(entry => entry.Name).Where(TakesFlags).Aggregate(text, AddFlags);

    public CliException Apply(CliException error) => Flags.Length == 0 || error.ExitCode == ExitCode.Usage
        ? error
        : new(error.ExitCode, Apply(error.Message), error.Where, error.Fix is null ? null : Apply(error.Fix));

    private bool TakesFlags(string command) =>
        command != "context" && (IsAboutHost || command is not ("init" or "join" or "leave"));

    private string AddFlags(string text, string command) =>
        text.Replace($"swarmnet {command}", $"swarmnet{Flags} {command}", StringComparison.Ordinal);
}
