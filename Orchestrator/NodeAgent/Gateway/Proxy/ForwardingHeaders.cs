using System.Net.Http.Headers;
using Orchestrator.NodeAgent.Gateway.Proxy.Authentication;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>The headers that identify a request's sender to the task. A client cannot forge them.</summary>
internal static class ForwardingHeaders
{
    public const string For = "X-Forwarded-For";
    public const string Proto = "X-Forwarded-Proto";

    private const string Host = "X-Forwarded-Host";
    private const string Prefix = "X-Forwarded-Prefix";
    private const string User = "X-Forwarded-User";
    private const string RealIp = "X-Real-IP";
    private const string Caller = "X-Swarmnet-Caller";
    private const string CallerAddress = "X-Swarmnet-Caller-Address";

    /// <summary>Removes the headers that the sender may not set. Called before the first attempt.</summary>
    public static void RemoveForged(Exchange exchange)
    {
        // A request without a route is from the service mesh, where the caller may be a reverse proxy itself.
        var isTrusted = exchange.IsFromTrustedProxy || exchange.Route is null;
        var headers = exchange.Http.Request.Headers;
        List<string>? forged = null; // the first letter is tested only to skip most headers cheaply
        foreach (var (name, _) in headers)
            if (name is ['x' or 'X' or 'f' or 'F' or 'p' or 'P', ..] && IsForged(name, isTrusted))
                (forged ??= []).Add(name);
        if (forged is not null)
            foreach (var name in forged)
                headers.Remove(name);
    }

    public static void Add(Exchange exchange, HttpRequestHeaders headers)
    {
        var (received, peer) = (exchange.Http.Request.Headers, exchange.Connection.Peer.Text);
        var isTrustedSender = exchange.IsFromTrustedProxy || exchange.Route is null;
        Set(For, isTrustedSender && received[For] is { Count: > 0 } hops ? $"{hops}, {peer}" : peer);
        if (exchange.BackendRoute is not { } route)
        {
            Set(Caller, exchange.Caller is { } caller ? NameOf(caller) : RequestCounters.UnknownCaller);
            Set(CallerAddress, peer);
            return;
        }
        Set(Proto, exchange.IsHttps ? "https" : "http");
        Set(RealIp, exchange.Client.Text);
        if (!isTrustedSender || !received.ContainsKey(Host))
            Set(Host, received.Host.ToString());
        if (route.StripsPrefix)
            Set(Prefix, route.Spec.Path);
        if (exchange.User is { } user)
            Set(User, user);
        foreach (var header in route.Policy.RequestHeaders)
            Replace(headers, header);
        foreach (var header in exchange.Approval?.Headers ?? [])
            Replace(headers, header);

        void Set(string name, string value)
        {
            if (isTrustedSender)
                headers.Remove(name);
            headers.TryAddWithoutValidation(name, value);
        }
    }

    public static string NameOf(ProxyCaller caller) =>
        caller.Namespace.Length == 0 ? caller.Name : $"{caller.Namespace}/{caller.Name}";

    private static void Replace(HttpRequestHeaders headers, GatewayHeader header)
    {
        var normalized = ReservedHeaders.Normalize(header.Name);
        var spellings = headers.NonValidated.Select(pair => pair.Key)
            .Where(name => ReservedHeaders.Normalize(name).Equals(normalized, StringComparison.OrdinalIgnoreCase));
        foreach (var name in spellings.ToList())
            headers.Remove(name);
        if (header.Value.Length > 0)
            headers.TryAddWithoutValidation(header.Name, header.Value);
    }

    private static bool IsForged(string name, bool isTrusted)
    {
        // CGI-style servers treat underscores as hyphens, and turn a Proxy header into HTTP_PROXY.
        var normalized = name.Replace('_', '-');
        if (StartsWith("X-Swarmnet-Caller") || Is("Proxy"))
            return true;
        var hasUnderscore = normalized != name;
        return (StartsWith("X-Forwarded-") || Is(RealIp) || Is("Forwarded")) && (!isTrusted || hasUnderscore);

        bool Is(string other) => normalized.Equals(other, StringComparison.OrdinalIgnoreCase);

        bool StartsWith(string prefix) => normalized.StartsWith(prefix, StringComparison.OrdinalIgnoreCase);
    }
}
