using System.CommandLine;

namespace Orchestrator.Client.Commands.Recovery;

/// <summary>
/// Where the passphrase of a backup comes from: a file, the environment, or the terminal. Never from the command line,
/// which every user of the host can read.
/// </summary>
internal static class Passphrase
{
    public const string Variable = "SWARMNET_PASSPHRASE";

    private const int Shortest = 8;
    private const string FileFlag = "--passphrase-file";

    public static Option<string> Flag { get; } = CommandLine.Flag.Text(
        FileFlag, $"Read the passphrase from this file (default: {Variable}, otherwise prompt)", "path");

    /// <exception cref="CliException">there is none, or it cannot protect a backup</exception>
    public static string ForNew(Invocation run)
    {
        var passphrase = Given(run) ?? AskTwice(run);
        if (passphrase.Length < Shortest)
            throw CliException.Usage(
                $"the passphrase is shorter than {Shortest} characters", null,
                "A backup holds the cluster's CA key: anyone with the file can brute-force the passphrase offline.");
        return passphrase;
    }

    /// <exception cref="CliException">there is none</exception>
    public static string Existing(Invocation run) =>
        Given(run) ?? run.Context.AskSecret("Passphrase of the backup: ") ?? throw None();

    private static string AskTwice(Invocation run)
    {
        var first = run.Context.AskSecret("Passphrase for the backup: ") ?? throw None();
        return run.Context.AskSecret("Repeat the passphrase: ") == first
            ? first
            : throw CliException.Usage("the passphrases do not match", null, "Nothing was written: try again.");
    }

    private static string? Given(Invocation run)
    {
        if (run.Text(FileFlag) is { } path)
            return FromFile(run, path);
        return run.Context.Variable(Variable) is { Length: > 0 } value ? value : null;
    }

    private static string FromFile(Invocation run, string path)
    {
        string text;
        try
        {
            // Never stricter than it was for the backups that there are: no encoding is refused.
            using var reader = new StreamReader(new MemoryStream(run.Context.ReadFile(path)));
            text = reader.ReadToEnd();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"cannot read the passphrase: {e.Message}", $"in {FileFlag} {path}");
        }
        var line = text.Split('\n')[0].TrimEnd('\r');
        return line.Length > 0
            ? line
            : throw CliException.Usage("the passphrase file is empty", $"in {FileFlag} {path}");
    }

    private static CliException None() => CliException.Usage(
        "a passphrase is required because backups are encrypted", null,
        $"Provide it with {FileFlag} FILE or in {Variable}, or run the command in a terminal.");
}
