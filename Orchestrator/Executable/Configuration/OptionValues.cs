using System.Globalization;
using System.Net;
using Orchestrator.Core.Images;

namespace Orchestrator.Executable.Configuration;

/// <summary>Parses setting values. An invalid value throws a <see cref="FormatException"/>.</summary>
internal static class OptionValues
{
    private const string UnixScheme = "unix://";
    private const int MaxUnixPath = 107;

    public const string Disabled = "none";

    private const int MaxHostname = 253;
    private const int MinSnapshotEntries = 100;
    private const int MaxSnapshotEntries = 1_000_000;

    public static T Checked<T>(string source, Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (FormatException exception)
        {
            throw new OptionException($"{source}: {exception.Message}");
        }
    }

    public static string UnixPath(string text)
    {
        var path = text.StartsWith(UnixScheme, StringComparison.Ordinal) ? text[UnixScheme.Length..] : text;
        if (path.Length is 0 or > MaxUnixPath)
            throw new FormatException($"a Unix socket path must have 1 to {MaxUnixPath} characters");
        return path;
    }

    public static string DockerSocket(string text)
    {
        if (text.Contains("://", StringComparison.Ordinal) && !text.StartsWith(UnixScheme, StringComparison.Ordinal))
            throw new FormatException(
                "the engine must run on this host: specify its socket, such as unix:///var/run/docker.sock");
        return UnixPath(text);
    }

    /// <summary>Only <c>tcp://</c> on a loopback address is unencrypted. Port 0 lets the system pick one.</summary>
    public static (IPEndPoint Address, bool IsTls) ApiHost(string text)
    {
        if (text.Split("://", 2) is not [("tcp" or "tls") and var scheme, var address])
            throw new FormatException(
                "expected tcp://ADDRESS:PORT or tls://ADDRESS:PORT (the unix socket is --socket)");
        var endPoint = EndPoint(address, Defaults.ApiPort);
        var isUnencrypted = scheme == "tcp" && IPAddress.IsLoopback(endPoint.Address);
        return isUnencrypted ? (EndPoint(address), false) : (endPoint, true);
    }

    /// <summary><c>IP</c> or <c>IP:PORT</c>; the cluster's port when none is given.</summary>
    public static IPEndPoint EndPoint(string text) => EndPoint(text, Defaults.ClusterPort);

    /// <returns>null for <see cref="Disabled"/></returns>
    public static IPEndPoint? WebUiEndPoint(string text) =>
        text == Disabled ? null : EndPoint(text, Defaults.WebUiPort, $"expected an IP address, IP:PORT, or {Disabled}");

    /// <summary><c>https://swarm.example.com/</c>; always ends with a slash.</summary>
    public static Uri WebAddress(string text) =>
        Uri.TryCreate(text.EndsWith('/') ? text : text + "/", UriKind.Absolute, out var address)
            && address.Scheme is "http" or "https" && address is { Query: "", Fragment: "", UserInfo: "" }
            ? address
            : throw new FormatException("expected an HTTP or HTTPS URL, such as https://swarm.example.com");

    public static IPEndPoint EndPoint(
        string text, int defaultPort, string error = "expected an IP address, or IP:PORT")
    {
        if (!IPEndPoint.TryParse(text, out var endPoint))
            throw new FormatException(error);
        var hasPort = text.EndsWith($":{endPoint.Port}", StringComparison.Ordinal)
            && !(endPoint.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6 && !text.StartsWith('['));
        return hasPort ? endPoint : new IPEndPoint(endPoint.Address, defaultPort);
    }

    public static string Hostname(string text) =>
        text.Length is > 0 and <= MaxHostname
            && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_')
            ? text
            : throw new FormatException(
                $"a hostname must consist of 1 to {MaxHostname} letters, digits, '-', '.' and '_'");

    public static KeyValuePair<string, string> Label(string text)
    {
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        if (equals <= 0)
            throw new FormatException("expected NAME=VALUE");
        if (text[..equals].Any(char.IsControl) || text.AsSpan().IndexOfAny(LabelText.Forbidden) >= 0)
            throw new FormatException("a label must not contain control characters");
        return new(text[..equals], text[(equals + 1)..]);
    }

    public static string InsecureRegistry(string text) =>
        InsecureRegistries.IsNetwork(text) || ImageName.IsRegistry(text)
            ? text
            : throw new FormatException("expected HOST, HOST:PORT or a network like 10.0.0.0/8");

    /// <summary><c>100ms</c>, <c>1.5s</c>.</summary>
    public static TimeSpan? Duration(string text) =>
        TimeSpan.FromMicroseconds(DurationSyntax.ParseNanoseconds(text) / 1000);

    /// <summary>Bounded: a snapshot writes the whole state, but the log must be compacted eventually.</summary>
    public static int? SnapshotEntries(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var entries)
            && entries is >= MinSnapshotEntries and <= MaxSnapshotEntries
            ? entries
            : throw new FormatException($"expected a whole number from {MinSnapshotEntries} to {MaxSnapshotEntries}");

    public static bool Boolean(string text) => text switch
    {
        "1" => true,
        "0" => false,
        _ => bool.TryParse(text, out var value) ? value : throw new FormatException("expected true or false"),
    };

    public static T OneOf<T>(string text) where T : struct, Enum =>
        Enum.GetNames<T>().Contains(text, StringComparer.OrdinalIgnoreCase)
            ? Enum.Parse<T>(text, ignoreCase: true)
            : throw new FormatException($"expected one of {string.Join(", ", Enum.GetNames<T>()).ToLowerInvariant()}");
}
