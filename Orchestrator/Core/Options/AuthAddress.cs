using System.Text.RegularExpressions;

namespace Orchestrator.Core.Options;

/// <summary>The URL for forward authentication, as in Traefik. It can name only a service of the cluster.</summary>
/// <param name="Namespace">null for that of the protected service</param>
/// <param name="IsServiceName">the URL has the <c>.svc</c> form, which names a Kubernetes Service</param>
public sealed partial record AuthAddress(string Url, string Name, string? Namespace, bool IsServiceName, int Port)
{
    private const int MaxLength = 2048;

    public static ParsedValue<AuthAddress?> Parse(string text)
    {
        var match = Syntax().Match(text);
        if (text.Length > MaxLength || !match.Success || !Uri.TryCreate(text, UriKind.Absolute, out var uri)
            || uri is not { Port: > 0, HostNameType: UriHostNameType.Dns or UriHostNameType.Basic })
            return new(null, "http://SERVICE:PORT/PATH with the name of a service, not a domain or an address; "
                + "for another namespace, use SERVICE.NAMESPACE.swarmnet.internal");
        var ns = match.Groups["space"];
        return new(new AuthAddress(
            text, match.Groups["name"].Value, ns.Success ? ns.Value : null, match.Groups["svc"].Success,
            uri.Port));
    }

    /// <returns>the URL, unchanged if it names a namespace</returns>
    public string Renamed(Func<string, string> rename)
    {
        var start = Url.IndexOf("//", StringComparison.Ordinal) + 2;
        return Namespace is null ? $"{Url[..start]}{rename(Name)}{Url[(start + Name.Length)..]}" : Url;
    }

    [GeneratedRegex(@"^https?://(?<name>[A-Za-z0-9_-]+)"
        + @"(\.(?<space>[a-z0-9-]+)\.(swarmnet\.internal|(?<svc>svc(\.cluster\.local)?)))?(:[0-9]+)?(/[!%-~]*)?\z")]
    private static partial Regex Syntax();
}
