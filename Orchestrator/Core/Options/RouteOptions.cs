using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>HTTP gateway options, like Ingress annotations, that need version 0.4 on managers and nodes.</summary>
public static class RouteOptions
{
    public const int Format = Formats.DataSafety;
    public const AgentCapabilities Capability = AgentCapabilities.DataSafety;

    private const int MaxHeaders = 100;
    private const int MaxPages = 10;
    private const int MaxOverrides = 500;

    public static readonly ServiceOption<AuthAddress?> ForwardAuth = new(
        "swarmnet.domain.forward-auth", new OptionType<AuthAddress?>("url", AuthAddress.Parse))
    {
        Flag = "--domain-forward-auth",
        Help = "Service that must approve each request, as http://SERVICE:PORT/PATH; an empty value removes it",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
    };

    public static readonly ServiceOption<ImmutableArray<string>> AuthHeaders = new(
        "swarmnet.domain.forward-auth-header",
        ItemList("name", name => IsRequestHeader(name) ? name : null, "header names", MaxHeaders) with
        {
            ItemKey = name => name.ToLowerInvariant(),
        })
    {
        Flag = "--domain-forward-auth-header",
        Help = "Header that tasks receive from the authentication service and never from a client, such as Remote-User",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
        Conflict = RouteOverrides.Problem,
    };

    public static readonly ServiceOption<string> SignIn = new(
        "swarmnet.domain.forward-auth-signin", new OptionType<string>("url", SignInUrl.Parse) { Empty = "" })
    {
        Flag = "--domain-forward-auth-signin",
        Help = "URL to redirect to when the authentication service responds with 401; an empty value removes it",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
        Conflict = RouteOverrides.Problem,
    };

    public static readonly ServiceOption<ImmutableArray<GatewayHeader>> RequestHeaders = new(
        "swarmnet.domain.request-header",
        ItemList("header", ParseRequestHeader, "NAME: VALUE", MaxHeaders, allowsCommas: true) with
        {
            ItemKey = item => GatewayOptions.Headers.Type.ItemKey!(item),
        })
    {
        Flag = "--domain-request-header",
        Help = "Request header to set, as 'NAME: VALUE'; an empty value removes the header",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
    };

    public static readonly ServiceOption<bool> Compress = new("swarmnet.domain.compress", Switch, "false")
    {
        Flag = "--domain-compress",
        Help = "Compress text responses with Brotli or gzip",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
        ActiveWhen = isOn => isOn,
    };

    public static readonly ServiceOption<bool> BackendTls = new("swarmnet.domain.backend-tls", Switch, "false")
    {
        Flag = "--domain-backend-tls",
        Help = "Connect to the tasks with TLS, without verifying their certificates",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
        ActiveWhen = isOn => isOn,
    };

    public static readonly ServiceOption<ImmutableArray<ErrorPage>> ErrorPages = new(
        "swarmnet.domain.error-page",
        ItemList("config", ParseErrorPage, "[STATUS=]CONFIG with a status from 400 to 599", MaxPages))
    {
        Flag = "--domain-error-page",
        Help = "Config with an HTML page for the statuses 502, 503 and 504, or for one status: 404=CONFIG",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
    };

    public static readonly ServiceOption<string> MaintenancePage = new(
        "swarmnet.domain.maintenance-page", ObjectName("config"))
    {
        Flag = "--domain-maintenance-page",
        Help = "Config with an HTML page that all requests receive with status 503; an empty value removes it",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
    };

    public static readonly ServiceOption<ImmutableArray<RouteOverride>> Overrides = new(
        "swarmnet.domain.option", RouteOverride.ListType(MaxOverrides))
    {
        Flag = "--domain-option",
        Help = "A --domain-* option for one host or path: '/admin basic-auth=users' or 'example.com/api no-compress'",
        RequiredFormat = Format,
        RequiredNetworkCapability = Capability,
        Conflict = RouteOverrides.Problem,
    };

    public static ServiceOption[] All =>
    [
        ForwardAuth, AuthHeaders, SignIn, RequestHeaders, Compress, BackendTls, ErrorPages, MaintenancePage, Overrides,
    ];

    /// <summary>The options that <see cref="Overrides"/> can set.</summary>
    public static ServiceOption[] PerRoute =>
    [
        GatewayOptions.AllowedClients, GatewayOptions.BasicAuth, GatewayOptions.Headers, GatewayOptions.HttpsRedirect,
        GatewayOptions.StickyCookie, GatewayOptions.StripPrefix, .. All.Where(option => option != Overrides),
    ];

    public static IEnumerable<ServiceOption> ActiveIn(IReadOnlyDictionary<string, string>? labels) =>
        All.Where(option => labels?.GetValueOrDefault(option.Label) is { } text && option.IsActive(text));

    /// <summary>The spec has an option that is unsafe to ignore, so older nodes must refuse its requests.</summary>
    public static bool ExcludesOlderNodes(ServiceSpec spec) =>
        ActiveIn(spec.Labels).Any(option => option != Compress && option != ErrorPages);

    /// <summary>False for the headers that describe the connection or the body.</summary>
    public static bool IsRequestHeader(string name) => GatewayOptions.IsToken(name)
        && !name.StartsWith("content-", StringComparison.OrdinalIgnoreCase)
        && name.ToLowerInvariant() is not ("connection" or "keep-alive" or "proxy-connection" or "te" or "trailer"
            or "transfer-encoding" or "upgrade" or "http2-settings" or "expect" or "allow" or "expires"
            or "last-modified");

    private static GatewayHeader? ParseRequestHeader(string text) =>
        GatewayOptions.ParseHeader(text) is { } header && IsRequestHeader(header.Name) ? header : null;

    private static ErrorPage? ParseErrorPage(string text) => text.Split('=') switch
    {
        [var config] => new ErrorPage { Config = config },
        [var status, { Length: > 0 } config] when ParsePort(status) is >= 400 and <= 599 =>
            new ErrorPage { Status = ParsePort(status), Config = config },
        _ => null,
    };
}
