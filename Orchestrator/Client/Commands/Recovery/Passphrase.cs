using System.CommandLine;

namespace Orchestrator.Client.Commands.Recovery;

/// <summary>Reads a backup's passphrase. Never from the command line, which any user of the host can read.</summary>
internal static class Passphrase
{
    public const string Variable = "SWARMNET_PASSPHRASE";

    private const int MinLength = 8;
    private const string FileFlag = "--passphrase-file";

    public static Option<string> Flag { get; } = CommandLine.Flag.Text(
        FileFlag, $"Read the passphrase from this file (default: {Variable}, otherwise prompt)", "path");

    public static string ForNew(Invocation cli)
    {
        var passphrase = FromFileOrVariable(cli) ?? PromptTwice(cli);
        if (passphrase.Length < MinLength)
            throw CliException.Usage(
                $"the passphrase is shorter than {MinLength} characters", null,
                "A backup holds the cluster's CA key: anyone with the file can brute-force the passphrase offline.");
        return passphrase;
    }

    public static string Existing(Invocation cli) =>
        FromFileOrVariable(cli) ?? cli.Context.ReadSecret("Passphrase of the backup: ") ?? throw MissingError();

    private static string PromptTwice(Invocation cli)
    {
        var first = cli.Context.ReadSecret("Passphrase for the backup: ") ?? throw MissingError();
        return cli.Context.ReadSecret("Repeat the passphrase: ") == first
            ? first
            : throw CliException.Usage("the passphrases do not match", null, "Nothing was written: try again.");
    }

    private static string? FromFileOrVariable(Invocation cli)
    {
        if (cli.Text(FileFlag) is { } path)
            return FromFile(cli, path);
        return cli.Context.Variable(Variable) is { Length: > 0 } value ? value : null;
    }

    private static string FromFile(Invocation cli, string path)
    {
        var bytes = UserFile.Read("the passphrase", $"{FileFlag} {path}", () => cli.Context.ReadFile(path));
        // Accept any encoding: stricter decoding could reject the passphrase of an existing backup.
        var line = UserFile.DecodeLeniently(bytes).Split('\n')[0].TrimEnd('\r');
        return line.Length > 0
            ? line
            : throw CliException.Usage("the passphrase file is empty", $"in {FileFlag} {path}");
    }

    private static CliException MissingError() => CliException.Usage(
        "a passphrase is required because backups are encrypted", null,
        $"Provide it with {FileFlag} FILE or in {Variable}, or run the command in a terminal.");
}
