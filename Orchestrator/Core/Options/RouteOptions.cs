using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>HTTP gateway options, like Ingress annotations.</summary>
public static class RouteOptions
{
    private const int MaxHeaders = 100;
    private const int MaxPages = 10;

    public static readonly ServiceOption<AuthAddress?> ForwardAuth = Declare(
        "swarmnet.domain.forward-auth", "--domain-forward-auth",
        new OptionType<AuthAddress?>("url", AuthAddress.Parse),
        help: "Service that must approve each request, as http://SERVICE:PORT/PATH; an empty value removes it");

    public static readonly ServiceOption<ImmutableArray<string>> AuthHeaders = Declare(
        "swarmnet.domain.forward-auth-header", "--domain-forward-auth-header",
        ItemList("name", name => IsRequestHeader(name) ? name : null, "header names", MaxHeaders) with
        {
            ItemKey = name => name.ToLowerInvariant(),
        },
        help: "Header that tasks receive from the authentication service and never from a client, such as Remote-User",
        conflict: RouteOverrides.Problem);

    public static readonly ServiceOption<string> SignIn = Declare(
        "swarmnet.domain.forward-auth-signin", "--domain-forward-auth-signin",
        new OptionType<string>("url", SignInUrl.Parse) { Empty = "" },
        help: "URL to redirect to when the authentication service responds with 401; an empty value removes it",
        conflict: RouteOverrides.Problem);

    public static readonly ServiceOption<ImmutableArray<GatewayHeader>> RequestHeaders = Declare(
        "swarmnet.domain.request-header", "--domain-request-header",
        ItemList("header", ParseRequestHeader, "NAME: VALUE", MaxHeaders, allowsCommas: true) with
        {
            ItemKey = item => GatewayOptions.Headers.Type.ItemKey!(item),
        },
        help: "Request header to set, as 'NAME: VALUE'; an empty value removes the header");

    public static readonly ServiceOption<bool> Compress = Declare(
        "swarmnet.domain.compress", "--domain-compress", Switch,
        help: "Compress text responses with Brotli or gzip",
        defaultText: "false", activeWhen: isOn => isOn);

    public static readonly ServiceOption<bool> BackendTls = Declare(
        "swarmnet.domain.backend-tls", "--domain-backend-tls", Switch,
        help: "Connect to the tasks with TLS, without verifying their certificates",
        defaultText: "false", activeWhen: isOn => isOn);

    public static readonly ServiceOption<ImmutableArray<ErrorPage>> ErrorPages = Declare(
        "swarmnet.domain.error-page", "--domain-error-page",
        ItemList("config", ParseErrorPage, "[STATUS=]CONFIG with a status from 400 to 599", MaxPages),
        help: "Config with an HTML page for the statuses 502, 503 and 504, or for one status: 404=CONFIG");

    public static readonly ServiceOption<string> MaintenancePage = Declare(
        "swarmnet.domain.maintenance-page", "--domain-maintenance-page", ObjectName("config"),
        help: "Config with an HTML page that all requests receive with status 503; an empty value removes it");

    public static readonly ServiceOption<ImmutableArray<RouteOverride>> Overrides = Declare(
        "swarmnet.domain.option", "--domain-option", RouteOverride.ListType,
        help: "A --domain-* option for one host or path: '/admin basic-auth=users' or 'example.com/api no-compress'",
        conflict: RouteOverrides.Problem);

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

    /// <summary>The spec has an option that is unsafe to ignore, so only its route scopes may admit requests.</summary>
    public static bool NeedsScopes(ServiceSpec spec) =>
        All.Where(option => option != Compress && option != ErrorPages)
            .Any(option => spec.Labels.TryGetValue(option.Label, out var text) && option.IsActive(text));

    /// <summary>False for the headers that describe the connection or the body.</summary>
    public static bool IsRequestHeader(string name) => GatewayOptions.IsToken(name)
        && !name.StartsWith("content-", StringComparison.OrdinalIgnoreCase)
        && name.ToLowerInvariant() is not ("connection" or "keep-alive" or "proxy-connection" or "te" or "trailer"
            or "transfer-encoding" or "upgrade" or "http2-settings" or "expect" or "allow" or "expires"
            or "last-modified");

    private static ServiceOption<T> Declare<T>(
        string label, string flag, OptionType<T> type, string help, string? defaultText = null,
        Func<T, bool>? activeWhen = null, Func<ServiceSpec, string?>? conflict = null) => new(label, type, defaultText)
    {
        Flag = flag,
        Help = help,
        ActiveWhen = activeWhen,
        Conflict = conflict,
    };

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
