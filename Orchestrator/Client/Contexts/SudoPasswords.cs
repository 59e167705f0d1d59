using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Contexts;

/// <summary>The sudo passwords of one command: that of a file, or else those that the user types, once for each host.
/// They stay in memory.</summary>
internal sealed class SudoPasswords
{
    public const string Variable = "SWARMNET_SUDO_PASSWORD_FILE";

    private readonly Lock _lock = new();
    private readonly Dictionary<SshAddress, string> _typed = [];
    private string? _lastTyped;
    private (string Source, string Password)? _file;

    /// <param name="source">the flag or variable that names the file</param>
    public void ReadFile(CliContext cli, string path, string source)
    {
        lock (_lock)
            _file = (source, CredentialFile.Read(cli, path, source, Parse));
    }

    /// <param name="failures">the number of passwords that this run of sudo has refused</param>
    /// <param name="isNamed">False for a host that a context has learned. Its address may lead to a stranger's machine,
    /// which must not get a password unless the user types it.</param>
    /// <exception cref="CliException">there is no further password to try</exception>
    public string For(CliContext cli, SshAddress host, int failures, bool isNamed = true)
    {
        lock (_lock)
        {
            if (isNamed && _file is null && cli.Variable(Variable) is { Length: > 0 } path)
                ReadFile(cli, path == "-" ? throw CliException.Usage($"{Variable} cannot be -") : path, Variable);
            if (isNamed && _file is { } file)
                return failures == 0
                    ? file.Password
                    : throw new CliException(ExitCode.Failed, $"sudo refused the password in {file.Source}");
            if (failures == 0 && _typed.TryGetValue(host, out var known))
                return known;
            return _typed[host] = _lastTyped = Prompt(cli, host, failures) ?? throw new CliException(
                ExitCode.Failed, "sudo needs a password", null,
                $"Enter it at a terminal, or set {Variable} to a file with the password"
                    + (isNamed ? "." : " and add this host to the context."));
        }
    }

    private string? Prompt(CliContext cli, SshAddress host, int failures)
    {
        var previous = failures == 0 ? _lastTyped : null;
        var typed = cli.ReadSecret(
            $"{(failures > 0 ? "Wrong password. " : "")}sudo password for {host.Destination}"
            + (previous is null ? ": " : " (Enter repeats the previous one): "));
        return typed is "" ? previous : typed;
    }

    /// <summary>Spaces are part of a password.</summary>
    private static string Parse(byte[] bytes) =>
        TextFile.Decode(bytes).TrimEnd('\r', '\n') is { Length: > 0 } line && !line.Any(char.IsControl)
            ? line
            : throw new FormatException("it must hold one line with the password");
}
