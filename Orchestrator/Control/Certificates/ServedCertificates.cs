using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Certificates;

/// <summary>
/// The certificates that nodes receive. The leader copies those of every source into
/// <see cref="StoredKinds.Certificates"/>, so the result depends only on the service and its hosts' rows. Pure.
/// </summary>
public static class ServedCertificates
{
    public static ImmutableArray<ServedCertificate> Of(StateSnapshot state, Service service)
    {
        if (!GatewayOptions.Domains.IsSet(service.Spec) || GatewayOptions.Tls.Of(service.Spec) == TlsMode.Off)
            return [];
        var rows = state.All(StoredKinds.Certificates);
        var served = ImmutableArray.CreateBuilder<ServedCertificate>();
        foreach (var host in CertificateSources.HostsOf(service.Spec))
            if (rows.GetValueOrDefault(host) is { Current: { } current } row && row.Namespace == service.Namespace)
                served.Add(new() { Host = host, Chain = current.Chain, PrivateKey = current.PrivateKey });
        return served.ToImmutable();
    }

    /// <summary>Depends on <see cref="StoredKinds.Acme"/> and <see cref="StoredKinds.AcmeAccounts"/>.</summary>
    /// <returns>empty until a host needs the current directory</returns>
    public static string Thumbprint(StateSnapshot state) => AccountOf(state)?.Thumbprint ?? "";

    public static AcmeAccount? AccountOf(StateSnapshot state) =>
        state.All(StoredKinds.AcmeAccounts).GetValueOrDefault(CertificateSources.SettingsOf(state).DirectoryUrl);
}
