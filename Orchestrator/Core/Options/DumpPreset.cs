namespace Orchestrator.Core.Options;

/// <summary>The commands of a backup policy that dump and restore a database in its official image.</summary>
/// <remarks>A policy stores the name, and each run gets the present commands. A restore command must therefore load
/// the dumps of every release. Before you change a released preset, add it to <c>ReleasedPresets</c>. The scripts run
/// in dash, bash and BusyBox, and reach only the server in their own container.</remarks>
public sealed record DumpPreset(string Name, ImmutableArray<string> Command, ImmutableArray<string> RestoreCommand)
{
    /// <summary>Prints a variable of the image, or the file that the variable with the suffix _FILE names.</summary>
    private const string Setting = """
        setting() {
          eval "file=\$$1_FILE value=\$$1"
          if [ -n "$file" ]; then cat "$file"; else printf %s "$value"; fi
        }

        """;

    private static readonly DumpPreset[] All =
    [
        Of("postgres", PostgresScripts.Login, PostgresScripts.Dump, PostgresScripts.Restore),
        Of("mariadb", MySqlScripts.MariaDbLogin, MySqlScripts.MariaDbDump, MySqlScripts.Restore),
        Of("mysql", MySqlScripts.MySqlLogin, MySqlScripts.MySqlDump, MySqlScripts.Restore),
        Of("mongodb", MongoDbScripts.Login, MongoDbScripts.Dump, MongoDbScripts.Restore),
    ];

    public static string[] Names => [.. All.Select(preset => preset.Name)];

    public static DumpPreset? Find(string name) => Array.Find(All, preset => preset.Name == name);

    /// <returns>null unless a preset has exactly these commands</returns>
    public static string? NameOf(IReadOnlyList<string>? command, IReadOnlyList<string>? restoreCommand) =>
        Array.Find(All, preset => preset.Command.SequenceEqual(command ?? [])
            && preset.RestoreCommand.SequenceEqual(restoreCommand ?? []))?.Name;

    private static DumpPreset Of(string name, string login, string dump, string restore) =>
        new(name, ["sh", "-c", Setting + login + dump], ["sh", "-c", Setting + login + restore]);
}
