using System.Globalization;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Upgrades;

namespace Orchestrator.Client.Transport;

/// <summary>Where the daemon listens: <c>unix:///path</c>, <c>tcp://host:port</c> or <c>ssh://host</c>.</summary>
/// <param name="SocketPath">null unless the socket is on this host</param>
/// <param name="Authority"><c>host:port</c> for TCP</param>
public sealed record ApiAddress(string? SocketPath, string Authority)
{
    public const string Default = "unix:///run/swarmnet/swarmnet.sock";
    public const string Variable = "SWARMNET_HOST";

    private const string Unix = "unix://";
    private const string Tcp = "tcp://";
    private const string Tls = "tls://";

    /// <summary>Wraps the handler of every connection to this address, for example to add a credential.</summary>
    public Func<HttpMessageHandler, HttpMessageHandler> Decorate { get; init; } = handler => handler;

    /// <summary>The namespace of every request; null leaves the choice to the daemon.</summary>
    public string? Namespace { get; init; }

    /// <summary>Each request that may change something is sent as a dry run.</summary>
    internal bool IsDryRun { get; init; }

    internal SshAddress? Ssh { get; private init; }

    /// <summary>The host that ssh reaches now, which differs from <see cref="Ssh"/> after a failover.</summary>
    internal SshAddress? CurrentSsh => (Transport as SshFailover)?.Current ?? Ssh;

    /// <summary>The first address, if the user has stated several.</summary>
    internal string? FirstOfSeveral { get; init; }

    /// <summary>The connections over TLS or ssh, which all clients of a command share.</summary>
    internal HttpMessageHandler? Transport { get; init; }

    /// <summary>Set for the daemon that a command has selected. Null for other servers, such as Docker.</summary>
    internal WriteGate? Gate { get; init; }

    /// <summary>Null unless the connections use TLS.</summary>
    internal TlsTarget? Target => (Transport as FailoverHandler)?.Target;

    internal bool IsTcp => SocketPath is null && Ssh is null;

    public override string ToString() => (Transport as FailoverHandler)?.ToString() ?? CurrentSsh?.ToString()
        ?? (SocketPath is null ? Tcp + Authority : Unix + SocketPath);

    /// <summary>A <c>tcp://</c> address uses TLS only if a CA certificate is given.</summary>
    internal static bool RequiresTls(string text) => text.StartsWith(Tls, StringComparison.Ordinal);

    /// <summary>The daemon of a host to which the caller already has a connection.</summary>
    internal static ApiAddress OverSsh(SshAddress host, HttpMessageHandler transport) =>
        new(null, "swarmnet.localhost") { Ssh = host, Transport = transport };

    public static ApiAddress Parse(string text)
    {
        if (text.StartsWith(Unix, StringComparison.Ordinal) && text.Length > Unix.Length)
            return new ApiAddress(text[Unix.Length..], "swarmnet.localhost");
        if (text.StartsWith('/'))
            return new ApiAddress(text, "swarmnet.localhost");
        if (text.StartsWith(Tcp, StringComparison.Ordinal) || RequiresTls(text))
            return new ApiAddress(null, ParseAuthority(text[Tcp.Length..].TrimEnd('/')));
        if (text.StartsWith(SshAddress.Scheme, StringComparison.Ordinal))
            return new ApiAddress(null, "swarmnet.localhost") { Ssh = SshAddress.Parse(text) };
        throw new FormatException(
            $"\"{text}\" is not a valid address: use unix:///path/to.sock or tcp://host:port or ssh://user@host");
    }

    private static string ParseAuthority(string text)
    {
        var colon = text.LastIndexOf(':');
        if (colon <= 0)
            throw new FormatException($"\"{Tcp}{text}\" has no port: use tcp://host:port");
        if (Uri.CheckHostName(text[..colon]) == UriHostNameType.Unknown
            || !Uri.TryCreate($"http://{text[..colon]}", UriKind.Absolute, out _))
            throw new FormatException($"\"{text[..colon]}\" is not a valid host name or IP address");
        var port = PublishSyntax.ParsePort(text[(colon + 1)..]);
        return string.Create(CultureInfo.InvariantCulture, $"{text[..colon]}:{port}");
    }
}
