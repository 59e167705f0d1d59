namespace Orchestrator.Cli;

/// <summary>Adds global flags to the commands that a message suggests, so that they act on the same objects.</summary>
/// <param name="Flags">empty, or with a leading space</param>
internal readonly record struct CommandHints(string Flags)
{
    public string Apply(string text) => Flags.Length == 0
        ? text
        : Commands.Catalog.Root.Children.Where(entry => entry.Name is not ("init" or "join" or "leave" or "context"))
            .Select(entry => entry.Name).Aggregate(text, AddFlags);

    public CliException Apply(CliException error) => Flags.Length == 0 || error.ExitCode == ExitCode.Usage
        ? error
        : new(error.ExitCode, Apply(error.Message), error.Where, error.Fix is null ? null : Apply(error.Fix));

    private string AddFlags(string text, string command) =>
        text.Replace($"swarmnet {command}", $"swarmnet{Flags} {command}", StringComparison.Ordinal);
}
