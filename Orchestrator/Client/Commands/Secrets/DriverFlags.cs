using System.CommandLine;

namespace Orchestrator.Client.Commands.Secrets;

/// <summary>The flags for a secret whose values come from a plugin.</summary>
internal static class DriverFlags
{
    public const string Driver = "--driver";
    private const string Options = "--driver-opt";

    /// <returns>none for configs</returns>
    public static Option[] Of(ArgumentKind kind) => kind != SecretOrConfigClient.Secret ? [] :
    [
        Flag.Text(Driver, "Plugin that provides the value to each task; replaces FILE", "plugin", alias: "-d"),
        Flag.List(Options, "Option for the plugin, key=value"),
    ];

    /// <param name="otherSource">a flag that was given, and also replaces the file</param>
    /// <returns>null without the flag</returns>
    /// <exception cref="CliException">there is not exactly one source of the value</exception>
    public static DriverDto? Read(Invocation cli, ArgumentKind kind, string? otherSource = null)
    {
        if (kind != SecretOrConfigClient.Secret)
            return null;
        var driver = cli.Text(Driver);
        if (driver is "" || (driver is null && cli.Has(Options)))
            throw CliException.Usage($"{Driver} with the name of a plugin is required");
        string?[] sources = [cli.Arguments.Count > 1 ? "a file" : null, driver is null ? null : Driver, otherSource];
        return sources.OfType<string>().ToArray() switch
        {
            [] => throw CliException.Usage(
                "the secret's data is missing", null, $"Name a file, - for stdin, or a plugin with {Driver}."),
            [var first, var second, ..] => throw CliException.Usage($"{second} cannot be combined with {first}"),
            _ => driver is null ? null : new DriverDto { Name = driver, Options = cli.Map(Options) },
        };
    }
}
