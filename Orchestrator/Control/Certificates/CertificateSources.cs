namespace Orchestrator.Control.Certificates;

/// <summary>Decides where a host's TLS certificate comes from. The default namespace is passed as "". Pure.</summary>
public static class CertificateSources
{
    public static CertificateSource Of(StateSnapshot state, ServiceSpec spec, string host) =>
        Under(SettingsOf(state), state, spec, host);

    public static AcmeSettings SettingsOf(StateSnapshot state) =>
        state.All(StoredKinds.Acme).GetValueOrDefault(AcmeSettings.OnlyKey) ?? AcmeSettings.Default;

    /// <returns>why no certificate may be ordered for the host from the ACME CA, or null</returns>
    public static string? AcmeRejection(AcmeSettings settings, string host, string ns) =>
        DnsRejection(settings, host, ns) ?? (IsRejectedByCa(settings, host)
            ? $"Let's Encrypt issues no certificate for the private or reserved name {host}: use --domain-tls auto, "
                + "or choose your own CA with 'swarmnet certificate settings --acme-directory URL'"
            : null);

    /// <summary>A zone with DNS-01 credentials is reserved for its allowed namespaces. Other namespaces cannot even use
    /// HTTP-01 in that zone, because all namespaces share one ACME account whose validations the CA reuses.</summary>
    /// <returns>why the namespace may neither order nor serve an ACME certificate for the host, or null</returns>
    public static string? DnsRejection(AcmeSettings settings, string host, string ns)
    {
        if (settings.DnsDomainOf(host) is not { } zone)
            return DomainName.IsWildcard(host) ? WildcardProblem(host) : null;
        if (zone.AllowedNamespaces.Contains(ns) || zone.AllowedNamespaces.Contains(Namespaces.All))
            return null;
        return $"namespace {Namespaces.FromStored(ns)} may not order certificates in the domain {zone.Name}: "
            + $"ask an administrator to add namespace={Namespaces.FromStored(ns)} to the domain's --acme-dns-add, "
            + "or provide a certificate with --domain-certificate SECRET";
    }

    /// <summary>The hosts, in all namespaces, that the new settings would newly deny an ACME certificate.</summary>
    public static IEnumerable<(Service Service, string Host)> RejectedBy(StateSnapshot state, AcmeSettings next) =>
        from service in state.AllNamespaces.Services.Values
        from host in HostsOf(service.Spec)
        where DnsRejection(next, host, service.Namespace) is not null
        let usesAcmeNow = Of(state.AllNamespaces, service.Spec, host) == CertificateSource.Acme
        let losesAcme = usesAcmeNow && DnsRejection(SettingsOf(state), host, service.Namespace) is null
        let switchesToAcme = !usesAcmeNow
            && Under(next, state.AllNamespaces, service.Spec, host) == CertificateSource.Acme
        where losesAcme || switchesToAcme
        select (service, host);

    /// <returns>why the staging CA must not replace the host's stored certificate, or null</returns>
    public static string? StagingRejection(AcmeSettings settings, DomainCertificate stored, DateTimeOffset now) =>
        settings.DirectoryUrl == AcmeSettings.LetsEncryptStaging
        && stored.Current is { Source: not CertificateSource.Internal, Origin: not AcmeSettings.LetsEncryptStaging }
        && stored.Current.NotAfter > now
            ? "the ACME directory is staging, whose certificates clients do not trust, so the current one is kept "
                + "until it expires: use 'swarmnet certificate settings --acme-directory production'"
            : null;

    public static string WildcardProblem(string host) =>
        $"a certificate for the wildcard {host} needs DNS-01, which an administrator sets up with 'swarmnet "
        + $"certificate settings --acme-dns-add domain={host.TrimStart('*', '.')},provider=PROVIDER,secret=SECRET'; or "
        + "provide one with --domain-certificate SECRET, list each host with --domain, or use --domain-tls internal";

    /// <summary>The distinct hosts of the spec's domains and redirects that can have a certificate.</summary>
    public static IEnumerable<string> HostsOf(ServiceSpec spec) =>
        GatewayOptions.Domains.Of(spec) is { IsEmpty: false } domains
            ? domains.Concat(GatewayOptions.Redirects.Of(spec)).Select(route => route.Host)
                .Where(host => host != DomainName.Any).Distinct()
            : [];

    private static CertificateSource Under(AcmeSettings settings, StateSnapshot state, ServiceSpec spec, string host) =>
        (host == DomainName.Any ? TlsMode.Off : GatewayOptions.Tls.Of(spec)) switch
        {
            TlsMode.Off => CertificateSource.None,
            TlsMode.Internal => CertificateSource.Internal,
            TlsMode.Acme => CertificateSource.Acme,
            TlsMode.Auto =>
                UserCertificates.Covers(state, spec, host) ? CertificateSource.Secret : DefaultOf(settings, host),
        };

    /// <summary>DNS-01 can validate wildcards and private hosts. Without it, they need another source. A private host
    /// is not in public DNS. A reserved one is private or only for documentation, such as example.com.</summary>
    private static CertificateSource DefaultOf(AcmeSettings settings, string host)
    {
        if (IsRejectedByCa(settings, host))
            return CertificateSource.Internal;
        if (settings.DnsDomainOf(host) is not null)
            return CertificateSource.Acme;
        if (DomainName.IsWildcard(host)) // for a public wildcard, the user must still provide the secret
            return DomainName.IsReserved(host) ? CertificateSource.Internal : CertificateSource.Secret;
        return DomainName.IsPrivate(host) ? CertificateSource.Internal : CertificateSource.Acme;
    }

    private static bool IsRejectedByCa(AcmeSettings settings, string host) =>
        DomainName.IsReserved(host) && AcmeSettings.IsLetsEncrypt(settings.DirectoryUrl);
}
