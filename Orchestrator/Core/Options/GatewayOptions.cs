using System.Net;
using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

public enum TlsMode
{
    /// <summary>The user's certificate if one matches, the internal CA for a private name, otherwise ACME.</summary>
    Auto,

    Acme,

    Internal,

    Off,
}

public static class GatewayOptions
{
    private const int MaxDomains = 500;
    private const int MaxItems = 100;

    public static readonly ServiceOption<ImmutableArray<HttpRoute>> Domains = new(
        "swarmnet.domain", ItemList(
            "domain", ParseDomain, "HOST[/PATH][=PORT] without a scheme, such as example.com/api=8080", MaxDomains) with
        {
            ItemKey = RouteKey,
        })
    {
        Flag = "--domain",
        Help = "Domain to serve over HTTPS on every node: shop.example.com, *.example.com or example.com/api=8080",
    };

    public static readonly ServiceOption<int?> Port = new("swarmnet.domain.port", Optional(Count(1, 65535)))
    {
        Flag = "--domain-port",
        Help = "Port of the tasks that receives the requests for the domains; inferred if there is only one",
    };

    public static readonly ServiceOption<TlsMode> Tls = new("swarmnet.domain.tls", Choice(
        [("auto", TlsMode.Auto), ("acme", TlsMode.Acme), ("internal", TlsMode.Internal), ("off", TlsMode.Off)]), "auto")
    {
        Flag = "--domain-tls",
        Help = "Source of certificates; auto uses ACME for public names and the internal CA for private ones",
    };

    public static readonly ServiceOption<ImmutableArray<string>> Certificates = new(
        "swarmnet.domain.certificate", ItemList("secret", name => name, "secret names", MaxItems) with
        {
            ItemKey = name => name.ToLowerInvariant(),
        })
    {
        Flag = "--domain-certificate",
        Help = "Secret with a PEM certificate chain, its private key, or both",
    };

    public static readonly ServiceOption<bool> HttpsRedirect = new("swarmnet.domain.https-redirect", Switch, "true")
    {
        Flag = "--domain-https-redirect",
        Help = "Redirect HTTP requests to HTTPS",
    };

    /// <summary>An empty <see cref="HttpRoute.RedirectTo"/> means the service's first domain.</summary>
    public static readonly ServiceOption<ImmutableArray<HttpRoute>> Redirects = new(
        "swarmnet.domain.redirect", ItemList("host", ParseRedirect, "HOST[=TARGET_HOST]", MaxDomains) with
        {
            ItemKey = RouteKey,
        })
    {
        Flag = "--domain-redirect",
        Help = "Host to redirect to the first domain or to another host: www.example.com or old.example=new.example",
    };

    public static readonly ServiceOption<bool> StripPrefix = new("swarmnet.domain.strip-prefix", Switch, "false")
    {
        Flag = "--domain-strip-prefix",
        Help = "Remove the route's path prefix before forwarding a request",
    };

    public static readonly ServiceOption<ImmutableArray<GatewayHeader>> Headers = new(
        "swarmnet.domain.header", ItemList("header", ParseHeader, "NAME: VALUE", MaxItems, allowsCommas: true) with
        {
            ItemKey = item => item.Split(':')[0].Trim().ToLowerInvariant(),
        })
    {
        Flag = "--domain-header",
        Help = "Response header to set, as 'NAME: VALUE'; an empty value removes the header",
    };

    /// <summary>An empty label, as from an unset variable in a Compose file, must not disable authentication.</summary>
    public static readonly ServiceOption<string> BasicAuth = new("swarmnet.domain.basic-auth", ObjectName("secret"))
    {
        Flag = "--domain-basic-auth",
        Help = "Secret with an htpasswd file whose users may access the domains; an empty value removes it",
    };

    public static readonly ServiceOption<ImmutableArray<string>> AllowedClients = new(
        "swarmnet.domain.allow-ip", ItemList("cidr", ParseCidr, "IP addresses or CIDR ranges", MaxDomains) with
        {
            ItemKey = item => ParseCidr(item) ?? item,
        })
    {
        Flag = "--domain-allow-ip",
        Help = "Client address or CIDR range that may access the domains; all if not set",
    };

    public static readonly ServiceOption<ImmutableArray<string>> UnprotectedPorts = new(
        "swarmnet.domain.unprotected-port",
        ItemList("port", text => ParsePort(text) > 0 ? text : null, "port numbers", MaxItems))
    {
        Flag = "--domain-unprotected-port",
        Help = "Port of the tasks that may be published although that bypasses the login or allow-list of the domains",
    };

    public static readonly ServiceOption<string> StickyCookie = new(
        "swarmnet.domain.sticky-cookie", Name(IsToken, "a cookie name"))
    {
        Flag = "--domain-sticky-cookie",
        Help = "Name of a cookie that keeps each browser on one task; an empty value removes it",
    };

    public static ServiceOption[] All =>
    [
        Domains, Port, Tls, Certificates, HttpsRedirect, Redirects, StripPrefix, Headers, BasicAuth, AllowedClients,
        UnprotectedPorts, StickyCookie, .. RouteOptions.All,
    ];

    /// <summary>The domains, then the redirects with their targets. The certificate sources are not set.</summary>
    public static IEnumerable<HttpRoute> RoutesOf(ServiceSpec spec) => Domains.Of(spec) is [var first, ..] domains
        ? domains.Concat(Redirects.Of(spec)
            .Select(route => route.RedirectTo.Length > 0 ? route : route with { RedirectTo = first.Host }))
        : [];

    public static string NameOf(HttpRoute route) => route.Host + route.Path;

    public static string UrlOf(HttpRoute route, TlsMode tls) =>
        $"{(tls == TlsMode.Off || route.Host == DomainName.Any ? "http" : "https")}://{NameOf(route)}";

    public static IEnumerable<string> SecretsOf(ServiceSpec spec) => SecretsOf(spec.Labels);

    public static IEnumerable<string> SecretsOf(IReadOnlyDictionary<string, string>? labels) =>
        labels?.ContainsKey(Domains.Label) == true
            ? Certificates.Read(labels).Union(PasswordFilesOf(labels), StringComparer.OrdinalIgnoreCase)
            : [];

    public static IEnumerable<string> PasswordFilesOf(IReadOnlyDictionary<string, string> labels) =>
        RouteOverrides.ValuesOf(labels, BasicAuth).Where(name => name.Length > 0);

    /// <summary>The names of the configs that contain the domains' error and maintenance pages.</summary>
    public static IEnumerable<string> ConfigsOf(IReadOnlyDictionary<string, string>? labels) =>
        labels?.ContainsKey(Domains.Label) == true
            ? RouteOverrides.ValuesOf(labels, RouteOptions.ErrorPages).SelectMany(pages => pages)
                .Select(page => page.Config)
                .Union(RouteOverrides.ValuesOf(labels, RouteOptions.MaintenancePage), StringComparer.OrdinalIgnoreCase)
                .Where(name => name.Length > 0)
            : [];

    public static IEnumerable<AuthAddress> AuthAddressesOf(IReadOnlyDictionary<string, string> labels) =>
        labels.ContainsKey(Domains.Label)
            ? RouteOverrides.ValuesOf(labels, RouteOptions.ForwardAuth).OfType<AuthAddress>().Distinct()
            : [];

    public static ImmutableSortedDictionary<string, string> RenameSecrets(
        ImmutableSortedDictionary<string, string> labels, Func<string, string> rename)
    {
        labels = RouteOverrides.Rewrite(labels, BasicAuth, rename);
        return RouteOverrides.Rewrite(labels, Certificates, names => string.Join(',', names.Select(rename)));
    }

    public static ImmutableSortedDictionary<string, string> RenameConfigs(
        ImmutableSortedDictionary<string, string> labels, Func<string, string> rename)
    {
        labels = RouteOverrides.Rewrite(labels, RouteOptions.MaintenancePage, rename);
        return RouteOverrides.Rewrite(labels, RouteOptions.ErrorPages, pages => string.Join(
            ',', pages.Select(page => page.Status > 0 ? $"{page.Status}={rename(page.Config)}" : rename(page.Config))));
    }

    /// <summary>Renames the authentication services that are named without a namespace.</summary>
    public static ImmutableSortedDictionary<string, string> RenameServices(
        ImmutableSortedDictionary<string, string> labels, Func<string, string> rename) =>
        RouteOverrides.Rewrite(labels, RouteOptions.ForwardAuth, address => address!.Renamed(rename));

    /// <summary>Whether the tasks are on the ingress network only because the service has a domain.</summary>
    public static bool JoinsIngressOnlyForDomain(ServiceSpec spec) =>
        spec is { Template.Networks.IsEmpty: true, Namespace.Length: 0 } && Domains.IsSet(spec)
        && spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) != true;

    /// <returns>the range in CIDR notation, or null if the text is neither an address nor a range</returns>
    public static string? ParseCidr(string text)
    {
        // IPAddress also accepts short forms, such as 10.1 for 10.0.0.1.
        if (!text.Contains(':') && text.Count('.') != 3)
            return null;
        if (IPNetwork.TryParse(text, out var range))
            return range.ToString();
        return IPAddress.TryParse(text, out var address) && !text.Contains('[')
            ? new IPNetwork(address, address.GetAddressBytes().Length * 8).ToString()
            : null;
    }

    private static string RouteKey(string item) => ParseDomain(item.Split('=')[0]) is { } route ? NameOf(route) : item;

    internal static HttpRoute? ParseDomain(string text)
    {
        var equals = text.LastIndexOf('=');
        var port = equals < 0 ? 0 : ParsePort(text[(equals + 1)..]);
        if (equals >= 0 && port == 0)
            return null;
        var parts = (equals < 0 ? text : text[..equals]).TrimEnd('/').Split('/');
        return DomainName.Parse(parts[0]) is { } host && parts[1..].All(IsSegment)
            ? new HttpRoute { Host = host, Path = string.Concat(parts[1..].Select(part => $"/{part}")), Port = port }
            : null;

        static bool IsSegment(string segment) => segment is not ("" or "." or "..")
            && segment.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_' or '~' or '@' or '+' or ':');
    }

    private static HttpRoute? ParseRedirect(string text) => text.Split('=').Select(DomainName.Parse).ToArray() switch
    {
        [{ } host] => new HttpRoute { Host = host },
        [{ } host, { } target] when host != target && !DomainName.IsWildcard(target) =>
            new HttpRoute { Host = host, RedirectTo = target },
        _ => null,
    };

    internal static GatewayHeader? ParseHeader(string text) =>
        text.Split(':', 2, StringSplitOptions.TrimEntries) is [var name, var value] && IsToken(name)
        && value.All(c => c is >= ' ' and <= '~')
        && name.ToLowerInvariant() is not ("connection" or "content-length" or "transfer-encoding" or "upgrade")
            ? new GatewayHeader { Name = name, Value = value }
            : null;

    internal static bool IsToken(string text) =>
        text.Length is > 0 and <= 256 && text.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c));
}
