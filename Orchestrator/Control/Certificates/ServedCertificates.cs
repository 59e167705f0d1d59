namespace Orchestrator.Control.Certificates;

/// <summary>
/// The TLS certificates that nodes receive for a service's domains. The leader copies each certificate, whatever its
/// source, into <see cref="StoredKinds.Certificates"/>, so only the service and that table are read. Pure.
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
