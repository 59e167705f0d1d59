using System.Globalization;
using System.Net;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

internal enum ListenerKind
{
    Http,
    Https,
    Mesh,
}

internal sealed record ProxyListener(ListenerKind Kind, IPEndPoint Address);

/// <summary>The command line of <c>swarmnet proxy</c>.</summary>
internal sealed record ProxyOptions
{
    public const string Command = "proxy";

    /// <summary>See <see cref="Core.Model.ProxyFiles"/>.</summary>
    public string RuntimeDirectory { get; init; } = "";

    public ImmutableArray<ProxyListener> Listeners { get; init; } = [];

    /// <summary>Empty for no access log.</summary>
    public string AccessLogDirectory { get; init; } = "";

    /// <summary>The user and group id under which requests are served; null to keep the current ones.</summary>
    public uint? User { get; init; }

    public bool Detaches { get; init; }

    /// <exception cref="FormatException">the arguments are not those that the daemon passes</exception>
    public static ProxyOptions Parse(IEnumerable<string> arguments)
    {
        var options = new ProxyOptions();
        foreach (var argument in arguments)
            options = argument.Split('=', 2) switch
            {
                ["--directory", var path] => options with { RuntimeDirectory = path },
                ["--access-log", var path] => options with { AccessLogDirectory = path },
                ["--http", var address] => options.With(ListenerKind.Http, address),
                ["--https", var address] => options.With(ListenerKind.Https, address),
                ["--mesh", var address] => options.With(ListenerKind.Mesh, address),
                ["--user", var id] => options with { User = uint.Parse(id, CultureInfo.InvariantCulture) },
                ["--detach"] => options with { Detaches = true },
                _ => throw Internal(),
            };
        return options is { RuntimeDirectory.Length: > 0, Listeners.IsEmpty: false } ? options : throw Internal();

        static FormatException Internal() =>
            new("this command is internal: the daemon starts the proxy when a service has a domain or an HTTP port");
    }

    private ProxyOptions With(ListenerKind kind, string address) =>
        this with { Listeners = Listeners.Add(new ProxyListener(kind, IPEndPoint.Parse(address))) };
}
