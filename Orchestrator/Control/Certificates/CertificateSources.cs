using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Certificates;

/// <summary>Decides where the certificate of a host comes from. Pure.</summary>
internal static class CertificateSources
{
    public static CertificateSource Of(StateSnapshot state, Service service, string host) =>
        Of(state, service.Spec, host);

    public static CertificateSource Of(StateSnapshot state, ServiceSpec spec, string host) =>
        (host == DomainName.Any ? TlsMode.Off : GatewayOptions.Tls.Of(spec)) switch
        {
            TlsMode.Off => CertificateSource.None,
            TlsMode.Internal => CertificateSource.Internal,
            TlsMode.Acme => CertificateSource.Acme,
            TlsMode.Auto => OwnCertificates.Covers(state, spec, host) ? CertificateSource.Secret
                : DomainName.IsPrivate(host) ? CertificateSource.Internal
                : DomainName.IsReserved(host) && AcmeRefusal(SettingsOf(state), host) is not null
                    ? CertificateSource.Internal
                : DomainName.IsWildcard(host) ? CertificateSource.Secret
                : CertificateSource.Acme,
        };

    public static AcmeSettings SettingsOf(StateSnapshot state) =>
        state.All(StoredKinds.Acme).GetValueOrDefault(AcmeSettings.OnlyKey) ?? AcmeSettings.Default;

    /// <returns>why the host must not be sent to the directory, or null</returns>
    public static string? AcmeRefusal(AcmeSettings settings, string host) =>
        DomainName.IsWildcard(host) ? WildcardProblem(host)
        : DomainName.IsReserved(host) && AcmeSettings.IsLetsEncrypt(settings.DirectoryUrl)
            ? $"Let's Encrypt issues no certificate for the private or reserved name {host}: use --domain-tls auto, "
                + "or choose your own CA with 'swarmnet certificate settings --acme-directory URL'"
            : null;

    /// <returns>why the staging CA must not replace the row's certificate, or null</returns>
    public static string? StagingRefusal(AcmeSettings settings, DomainCertificate row, DateTimeOffset now) =>
        settings.DirectoryUrl == AcmeSettings.LetsEncryptStaging
        && row.Current is { Source: not CertificateSource.Internal, Origin: not AcmeSettings.LetsEncryptStaging } kept
        && kept.NotAfter > now
            ? "the ACME directory is staging, whose certificates clients do not trust, so the current one is kept "
                + "until it expires: use 'swarmnet certificate settings --acme-directory production'"
            : null;

    public static string WildcardProblem(string host) =>
        $"a certificate for the wildcard {host} cannot be ordered by HTTP-01: provide one with --domain-certificate "
        + "SECRET, list each host with --domain, or use --domain-tls internal";

    /// <summary>The hosts of its domains and redirects that can have a certificate, each once.</summary>
    public static IEnumerable<string> HostsOf(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec) is { IsEmpty: false } domains
            ? domains.Concat(GatewayOptions.Redirects.Of(spec)).Select(route => route.Host)
                .Where(host => host != DomainName.Any).Distinct()
            : [];
}
