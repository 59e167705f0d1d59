using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>The certificate that the services require for one host. Pure.</summary>
/// <param name="Custom">set if the source is a secret</param>
internal sealed record DesiredCertificate(string Namespace, CertificateSource Source, UserCertificate? Custom)
{
    /// <summary>By host. Of the services that share a host, the oldest determines the namespace.</summary>
    public static SortedDictionary<string, DesiredCertificate> Of(StateSnapshot state)
    {
        var desiredByHost = new SortedDictionary<string, DesiredCertificate>(StringComparer.Ordinal);
        foreach (var service in state.Services.Values.SelectMany(item => WithFormerRoutes(state, item))
            .Where(item => GatewayOptions.Domains.IsSet(item.Spec)).OrderBy(item => item.Meta.CreatedAt))
            foreach (var host in CertificateSources.HostsOf(service.Spec))
            {
                var source = CertificateSources.Of(state, service.Spec, host);
                if (source == CertificateSource.None)
                    continue;
                var desired = new DesiredCertificate(service.Namespace, source,
                    source == CertificateSource.Secret ? UserCertificates.Find(state, service.Spec, host) : null);
                if (!desiredByHost.TryGetValue(host, out var other)
                    || (other.Namespace == desired.Namespace && desired.IsBetterThan(other)))
                    desiredByHost[host] = desired;
            }
        return desiredByHost;
    }

    /// <summary>During a cutover or an update, a service still serves hosts that its spec no longer has.</summary>
    private static Service[] WithFormerRoutes(StateSnapshot state, Service service) =>
        service is { FormerRoutes: null, UpdateStatus: not { State: UpdateState.Updating or UpdateState.Paused } }
            ? [service]
            : [service, new BackendRouting(state, service).Union];

    /// <summary>A secret beats ACME, which beats the internal CA. Among secrets, the latest expiry wins.</summary>
    private bool IsBetterThan(DesiredCertificate other) =>
        Rank > other.Rank || Custom?.Certificate?.NotAfter > other.Custom?.Certificate?.NotAfter;

    private int Rank => Custom?.Certificate is not null ? 3 : Source switch
    {
        CertificateSource.Secret => 2,
        CertificateSource.Acme => 1,
        CertificateSource.Internal or CertificateSource.None => 0,
    };
}
