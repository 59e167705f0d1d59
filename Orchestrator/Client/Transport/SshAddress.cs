using System.Globalization;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Transport;

/// <summary><c>ssh://[user@]host[:port][/socket]</c>, validated against ssh option and shell injection.</summary>
internal sealed record SshAddress(string? User, string Host, string? Port, string? SocketPath)
{
    public const string Scheme = "ssh://";
    public const string DialCommand = "dial-stdio";

    /// <summary>An option of ssh: a login that needs a password or a confirmation fails instead.</summary>
    public const string NoPrompts = "-oBatchMode=yes";

    /// <summary>The arguments of ssh for a connection to the daemon.</summary>
    public IReadOnlyList<string> Arguments => [.. Login, .. RemoteCommand];

    /// <summary>The explicit socket overrides the remote user's current context.</summary>
    public string[] RemoteCommand =>
    [
        "swarmnet", "--host", SocketPath is null ? ApiAddress.Default : $"unix://{SocketPath}", "system", DialCommand,
    ];

    /// <summary>Starts a POSIX shell from any login shell. A dead connection is noticed within a minute.</summary>
    public IReadOnlyList<string> ShellArguments =>
        ["-o", "ConnectTimeout=20", "-o", "ServerAliveInterval=15", "-o", "ServerAliveCountMax=4", .. Login, "sh"];

    public string Destination =>
        $"{(User is null ? "" : $"{User}@")}{Host}{(Port is null ? "" : $":{Port}")}{SocketPath}";

    /// <summary>The arguments of ssh that precede the remote command.</summary>
    public string[] Login =>
    [
        "-T", "-o", "ClearAllForwardings=yes", "-o", "RemoteCommand=none", .. Option("-l", User), .. Option("-p", Port),
        "--", Host.Trim('[', ']'),
    ];

    /// <summary>The command with which a user forwards a local port to the same port of this host.</summary>
    /// <param name="target">an address of this host, such as <c>127.0.0.1</c></param>
    public string TunnelCommand(string target, int port) => string.Join(' ', [
        "ssh", "-L", $"{port}:{target}:{port}", "-N", .. Option("-p", Port),
        (User is null ? "" : $"{User}@") + Host.Trim('[', ']'),
    ]);

    public override string ToString() => Scheme + Destination;

    /// <summary>The part of ssh's arguments that selects the account: the user, the port and the host.</summary>
    public static string AccountOf(IReadOnlyList<string> arguments) => string.Join(' ',
        arguments.Take(arguments.TakeWhile(word => word != "--").Count() + 2).SkipWhile(word => word != "-T"));

    public static SshAddress ParseDestination(string text) =>
        Parse(text.StartsWith(Scheme, StringComparison.Ordinal) ? text : Scheme + text);

    public static SshAddress Parse(string text)
    {
        var parts = text[Scheme.Length..].Split('/', 2);
        var path = parts is [_, { Length: > 0 } rest] ? $"/{rest}" : null;
        var at = parts[0].LastIndexOf('@');
        var (user, host) = (at < 0 ? null : parts[0][..at], parts[0][(at + 1)..]);
        string? port = null;
        var colon = host.LastIndexOf(':');
        if (colon > host.LastIndexOf(']'))
            (host, port) = (host[..colon], host[(colon + 1)..]);
        // The text is not repeated, because it may hold a password.
        if (!IsHost(host) || (user is not null && !IsSafe(user, "@")) || (path is not null && !IsSafe(path, "/")))
            throw new FormatException("the ssh address is not valid: use ssh://[USER@]HOST[:PORT][/SOCKET] with "
                + "letters, digits and . _ - only, and without a password");
        return new SshAddress(
            user, host, port is null ? null : PublishSyntax.ParsePort(port).ToString(CultureInfo.InvariantCulture),
            path);
    }

    public static bool IsHost(string text) =>
        text is ['[', .. var literal, ']'] ? IsSafe(literal, ":") : IsSafe(text, "");

    private static bool IsSafe(string text, string extra) => text is [not '-', ..] && text.All(c =>
        char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' || extra.Contains(c, StringComparison.Ordinal));

    private static string[] Option(string name, string? value) => value is null ? [] : [name, value];
}
