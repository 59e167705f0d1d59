using Orchestrator.Control.Certificates;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Gateway;

/// <summary>Derives the proxy's view of a service from its options. Pure.</summary>
internal static class HttpServices
{
    private const string NoClient = "0.0.0.0/32";

    /// <returns>null if the service has neither a domain nor a mesh port</returns>
    public static HttpService? Of(StateSnapshot state, Service service)
    {
        var spec = service.Spec;
        if (!GatewayOptions.Domains.IsSet(spec) && !HttpOptions.Ports.IsSet(spec))
            return null;
        var (rate, clients) = (HttpOptions.RateLimit.Of(spec), GatewayOptions.AllowedClients.Of(spec));
        return new HttpService
        {
            Routes = RoutesOf(state, service),
            MeshPorts = MeshPortsOf(spec),
            Policy = new HttpPolicy
            {
                Timeout = HttpOptions.Timeout.Of(spec),
                Retries = HttpOptions.Retries.Of(spec),
                RateLimit = rate.Requests,
                RatePeriod = rate.Period,
                MaxRequests = HttpOptions.MaxRequests.Of(spec),
                EjectAfter = HttpOptions.EjectAfter.Of(spec),
                EjectFor = HttpOptions.EjectFor.Of(spec),
            },
            Gateway = new GatewayPolicy
            {
                RedirectsToHttps = GatewayOptions.HttpsRedirect.Of(spec),
                StripsPrefix = GatewayOptions.StripPrefix.Of(spec),
                ResponseHeaders = GatewayOptions.Headers.Of(spec),
                // An invalid restriction, stored by a version that did not know the label, admits nobody.
                BasicAuth = GatewayOptions.BasicAuth.IsSet(spec)
                    ? SecretText(state, service.Namespace, GatewayOptions.BasicAuth.Of(spec)) ?? ""
                    : null,
                AllowedClients = clients.IsEmpty && GatewayOptions.AllowedClients.IsSet(spec) ? [NoClient] : clients,
                StickyCookie = GatewayOptions.StickyCookie.Of(spec),
            },
            Split = CanarySplit.Of(state, service),
            LogsRequests = HttpOptions.AccessLog.Of(spec),
            Hold = ActivationOptions.HoldOf(spec, PlannedOutages.Interrupts(state, service)),
        };
    }

    /// <summary>Its domains, then its redirects.</summary>
    public static ImmutableArray<HttpRoute> RoutesOf(StateSnapshot state, Service service) =>
    [
        .. GatewayOptions.RoutesOf(service.Spec)
            .Select(route => route with { Tls = CertificateSources.Of(state, service, route.Host) }),
    ];

    /// <summary>The <see cref="RoutedTask.HttpPort"/> of a task.</summary>
    /// <returns>0 if the service has no domain that needs it, or if the port is unknown or ambiguous</returns>
    public static int InferredPort(StateSnapshot state, ServiceTask task) => TargetPorts.Of(state, task);

    /// <returns>the text of the secret's current version, or null if there is none or it is not text</returns>
    public static string? SecretText(StateSnapshot state, string space, string name)
    {
        try
        {
            return state.In(space).SecretNamed(name) is { } secret ? SavedText.Decode(secret.Data.Span) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static ImmutableArray<int> MeshPortsOf(ServiceSpec spec) =>
        [.. HttpOptions.Ports.Of(spec).Select(OptionTypes.ParsePort).Distinct()];
}
