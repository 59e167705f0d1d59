using System.Globalization;

namespace Orchestrator.Control.Certificates;

/// <summary>Validates and selects the TLS certificates of <c>--domain-certificate</c>. Each PEM file is a secret in the
/// service's namespace, with certificates, keys or both. Pure.</summary>
public static class UserCertificates
{
    /// <summary>The limit per namespace of hosts with a certificate from any source.</summary>
    public const int MaxHosts = 5000;

    private const int MaxChainLength = 6;
    private const int MaxChainCharacters = 24 * 1024;

    /// <summary>Checks a spec's certificate options before it is written. Returns the error, or null.</summary>
    /// <param name="state">the state before the write</param>
    /// <param name="now">the time at which certificates must be valid; null uses the time of the newest event</param>
    public static string? Problem(StateSnapshot state, ServiceSpec spec, DateTimeOffset? now = null)
    {
        var (hosts, mode) = (CertificateSources.HostsOf(spec).ToArray(), GatewayOptions.Tls.Of(spec));
        var names = GatewayOptions.Certificates.Of(spec);
        // Unchanged options are not checked, so a certificate that has expired does not block unrelated updates.
        if (hosts.Length == 0 || IsUnchanged(state, spec, hosts))
            return null;
        if (!names.IsEmpty && mode != TlsMode.Auto)
            return "--domain-certificate requires --domain-tls auto: remove one of the two options";
        if (mode != TlsMode.Off && HostsOfOtherServices(state, spec).Union(hosts).Count() > MaxHosts)
            return $"a namespace can have at most {MaxHosts} hosts with certificates: remove some, or use a wildcard";
        var (files, stored) = (FilesOf(state, spec), state.In(spec.Namespace).ServiceNamed(spec.Name)?.Spec);
        return FilesProblem(toCheck: files, files, hosts, now ?? state.Events.NewestAt, allowsNoKey: false)
            ?? UnusedFileProblem(files, hosts)
            ?? ChainProblem(stored is null ? [] : FilesOf(state, stored), files, hosts)
            ?? FirstProblem(hosts.Select(HostProblem));

        string? HostProblem(string host) => CertificateSources.Of(state, spec, host) switch
        {
            CertificateSource.Acme =>
                CertificateSources.AcmeRejection(CertificateSources.SettingsOf(state), host, spec.Namespace),
            CertificateSource.Secret => Find(files, host).Problem,
            _ => null,
        };
    }

    /// <summary>Checks a secret's next version against the services that take a certificate from it.</summary>
    public static string? RotationProblem(StateSnapshot state, Secret next, DateTimeOffset now)
    {
        foreach (var service in state.In(next.Namespace).Services.Values)
        {
            var before = FilesOf(state, service.Spec);
            if (!before.Any(IsRotated))
                continue;
            var bundle = PemBundle.Of(next);
            PemFile[] after = [.. before.Select(file => IsRotated(file) ? file with { Bundle = bundle } : file)];
            string[] hosts = [.. CertificateSources.HostsOf(service.Spec)];
            // A chain and its key in two secrets are rotated one at a time. Meanwhile, the previous pair is served.
            var isHalfOfPair = after.Length > 1 && (bundle.Keys.IsEmpty || bundle.Certificates.IsEmpty);
            var problem = FilesProblem([.. after.Where(IsRotated)], after, hosts, now, allowsNoKey: isHalfOfPair)
                ?? LossProblem(before, after, hosts);
            if (problem is not null && hosts.Length > 0)
                return $"service {service.Spec.Name} takes a certificate from this secret: {problem}";
        }
        return null;

        bool IsRotated(PemFile file) => file.Name.Equals(next.Name, StringComparison.OrdinalIgnoreCase);
    }

    public static bool Covers(StateSnapshot state, ServiceSpec spec, string host) => Covers(FilesOf(state, spec), host);

    /// <summary>The certificate for the host that expires last, with its key and chain.</summary>
    public static UserCertificate Find(StateSnapshot state, ServiceSpec spec, string host) =>
        Find(FilesOf(state, spec), host);

    /// <summary>Whether the current spec's certificates expire later for each host of the earlier spec.</summary>
    public static bool AreRenewed(StateSnapshot state, ServiceSpec earlier, ServiceSpec current) =>
        GatewayOptions.Certificates.IsSet(earlier) && GatewayOptions.Certificates.IsSet(current)
        && CertificateSources.HostsOf(earlier).All(host => Find(state, current, host).Certificate?.NotAfter
            > (Find(state, earlier, host).Certificate?.NotAfter ?? DateTimeOffset.MinValue));

    /// <summary>For a rollback, which must not return to an older certificate.</summary>
    public static ServiceSpec KeepRenewed(StateSnapshot state, ServiceSpec earlier, ServiceSpec current)
    {
        var option = GatewayOptions.Certificates;
        return AreRenewed(state, earlier, current)
            ? earlier with { Labels = earlier.Labels.SetItem(option.Label, option.TextIn(current)!) }
            : earlier;
    }

    private static bool IsUnchanged(StateSnapshot state, ServiceSpec spec, string[] hosts) =>
        state.In(spec.Namespace).ServiceNamed(spec.Name)?.Spec is { } old
        && GatewayOptions.Tls.Of(old) == GatewayOptions.Tls.Of(spec)
        && GatewayOptions.Certificates.Of(old).SequenceEqual(GatewayOptions.Certificates.Of(spec))
        && CertificateSources.HostsOf(old).SequenceEqual(hosts);

    private static IEnumerable<string> HostsOfOtherServices(StateSnapshot state, ServiceSpec spec) =>
        state.In(spec.Namespace).Services.Values.Select(service => service.Spec)
            .Where(other => !other.Name.Equals(spec.Name, StringComparison.OrdinalIgnoreCase)
                && GatewayOptions.Domains.IsSet(other) && GatewayOptions.Tls.Of(other) != TlsMode.Off)
            .SelectMany(CertificateSources.HostsOf);

    private static UserCertificate Find(PemFile[] files, string host)
    {
        var candidates = files.SelectMany(file => LeavesOf(file, host).Select(leaf => (Secret: file, Leaf: leaf)))
            .OrderByDescending(candidate => candidate.Leaf.NotAfter).ToArray();
        foreach (var (file, leaf) in candidates)
        {
            if (KeyOf(files, leaf) is not { } key)
                continue;
            var issued = leaf.ToIssued(CertificateSource.Secret, IntermediatesOf([file, .. files], leaf), key.Pem);
            return issued.Chain.Length > MaxChainCharacters
                ? new(null, $"the chain in secret {file.Name} is larger than {MaxChainCharacters / 1024} KiB")
                : new(issued with { Origin = file.Name }, null);
        }
        if (candidates is [var first, ..])
            return new(null, KeyProblem(files, first.Secret));
        return new(null, FirstProblem(files.Select(ReadProblem)) ?? CertificateSources.WildcardProblem(host));
    }

    /// <summary>Checks the files in <paramref name="toCheck"/>. Their keys may be in any of the files.</summary>
    private static string? FilesProblem(
        PemFile[] toCheck, PemFile[] files, string[] hosts, DateTimeOffset now, bool allowsNoKey) =>
        FirstProblem(toCheck.Select(ReadProblem))
        ?? FirstProblem(toCheck.Select(file => CertificateProblem(file, files, hosts, now, allowsNoKey)));

    /// <summary>Checks that a readable file's certificates match a host, are valid now, and have a key.</summary>
    private static string? CertificateProblem(
        PemFile file, PemFile[] files, string[] hosts, DateTimeOffset now, bool allowsNoKey)
    {
        var leaves = hosts.SelectMany(host => LeavesOf(file, host)).Distinct().ToArray();
        var names = file.Bundle!.Certificates.SelectMany(cert => cert.Names).Distinct().Take(5).ToArray();
        if (leaves.Length == 0 && names.Length > 0)
            return $"the certificate in secret {file.Name} is for {string.Join(", ", names)}, which matches none "
                + "of the service's domains";
        var isTimeKnown = now > DateTimeOffset.UnixEpoch; // a state without events gives no time
        foreach (var leaf in leaves)
        {
            if (leaf.NotAfter <= now)
                return $"the certificate in secret {file.Name} expired on {FormatTime(leaf.NotAfter)}";
            if (leaf.NotBefore > now + TimeSpan.FromMinutes(5) && isTimeKnown)
                return $"the certificate in secret {file.Name} is not valid before {FormatTime(leaf.NotBefore)}";
            if (!allowsNoKey && KeyOf(files, leaf) is null)
                return KeyProblem(files, file);
        }
        return null;
    }

    /// <summary>Some certificate must cover a host, and a file with only keys must match such a certificate.</summary>
    private static string? UnusedFileProblem(PemFile[] files, string[] hosts)
    {
        var used = files.SelectMany(file => hosts.SelectMany(host => LeavesOf(file, host))).ToArray();
        if (files.Length > 0 && used.Length == 0)
            return $"secret {files[0].Name} has no certificate with a DNS name among its subject alternative names: "
                + "add the server's certificate with another --domain-certificate";
        return files.Where(file => file.Bundle!.Certificates.IsEmpty
                && !file.Bundle.Keys.Any(key => used.Any(leaf => leaf.PublicKey == key.PublicKey)))
            .Select(file => $"the private key in secret {file.Name} matches none of the certificates").FirstOrDefault();
    }

    /// <summary>A rotation must not take away a host's certificate, or the last private key.</summary>
    private static string? LossProblem(PemFile[] before, PemFile[] after, string[] hosts)
    {
        if (hosts.FirstOrDefault(name => Covers(before, name) && !Covers(after, name)) is { } host)
            return $"the new certificate is not valid for {host}";
        var hasKey = !after.All(file => file.Bundle is { Keys.IsEmpty: true });
        return ChainProblem(before, after, hosts) ?? (hasKey ? null : "the private key is missing");
    }

    /// <summary>Finds a certificate in a changed file that lacks an intermediate which the files had before. Unchanged
    /// files are not checked, because a separate chain may change before its certificate does.</summary>
    private static string? ChainProblem(PemFile[] before, PemFile[] after, string[] hosts) => after.Except(before)
        .SelectMany(file => hosts.SelectMany(host => LeavesOf(file, host)))
        .Any(leaf => IntermediatesOf(after, leaf).Count == 0 && IntermediatesOf(before, leaf).Count > 0)
        ? "the intermediate certificate is missing, so clients would reject it: use the full chain"
        : null;

    private static string? FirstProblem(IEnumerable<string?> problems) => problems.OfType<string>().FirstOrDefault();

    private static string? ReadProblem(PemFile file) => file.Bundle switch
    {
        null => $"secret {file.Name} not found: create it with 'swarmnet secret create {file.Name} FILE'",
        { Problem: { } problem } => $"secret {file.Name} {problem}",
        _ => null,
    };

    private static string KeyProblem(PemFile[] files, PemFile file) =>
        files.Prepend(file).FirstOrDefault(other => other.Bundle is { Keys.IsEmpty: false }) is { } holder
            ? $"the private key in secret {holder.Name} does not match the certificate in secret {file.Name}"
            : $"the certificate in secret {file.Name} has no private key: append the key to the secret, or add it "
                + "with another --domain-certificate";

    private static PemFile[] FilesOf(StateSnapshot state, ServiceSpec spec) =>
    [
        .. GatewayOptions.Certificates.Of(spec).Select(name => new PemFile(
            name, state.In(spec.Namespace).SecretNamed(name) is { } secret ? PemBundle.Of(secret) : null)),
    ];

    private static bool Covers(PemFile[] files, string host) => files.Any(file => LeavesOf(file, host).Any());

    private static IEnumerable<PemCertificate> LeavesOf(PemFile file, string host) =>
        (file.Bundle?.Certificates ?? []).Where(cert => cert.Names.Any(name => DomainName.Covers(name, host)));

    private static PemKey? KeyOf(PemFile[] files, PemCertificate leaf) =>
        files.SelectMany(file => file.Bundle?.Keys ?? []).FirstOrDefault(key => key.PublicKey == leaf.PublicKey);

    /// <summary>Builds the leaf's chain of intermediate certificates. Omits the root, which clients have.</summary>
    private static List<PemCertificate> IntermediatesOf(PemFile[] files, PemCertificate leaf)
    {
        var pool = files.SelectMany(file => file.Bundle?.Certificates ?? []).Where(cert => cert.Subject != cert.Issuer)
            .ToArray();
        var chain = new List<PemCertificate>();
        var last = leaf;
        while (chain.Count < MaxChainLength
            && Array.Find(pool, cert => cert.Subject == last.Issuer && !chain.Contains(cert)) is { } issuer)
        {
            chain.Add(issuer);
            last = issuer;
        }
        return chain;
    }

    private static string FormatTime(DateTimeOffset time) => time.ToString("u", CultureInfo.InvariantCulture);

    /// <param name="Bundle">null if the secret does not exist</param>
    private sealed record PemFile(string Name, PemBundle? Bundle);
}

/// <summary>Exactly one of the two is set.</summary>
public sealed record UserCertificate(IssuedCertificate? Certificate, string? Problem);
