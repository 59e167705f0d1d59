namespace Orchestrator.Core.Model;

/// <summary>The certificate of one host, and the leader's progress toward the next one. It contains private keys: no
/// response, event or log shows the record itself. It is not <see cref="INamespaced"/>, because it must not keep a
/// namespace in use, so handlers filter by <see cref="Namespace"/>.</summary>
[MessagePackObject]
public sealed record DomainCertificate : StoreObject
{
    [Key(0)] public required string Host { get; init; }

    /// <summary>The namespace whose services have the host, or had it last; empty for the default one.</summary>
    [Key(2)] public string Namespace { get; init; } = "";

    /// <summary>Where the next certificate comes from; none while no service needs one.</summary>
    [Key(3)] public CertificateSource Source { get; init; }

    /// <summary>The certificate that the gateway presents. It may be from a previous <see cref="Source"/>.</summary>
    [Key(4)] public IssuedCertificate? Current { get; init; }

    /// <summary>An ACME certificate that another source replaced. Switching back then needs no order.</summary>
    [Key(5)] public IssuedCertificate? Standby { get; init; }

    [Key(6)] public AcmeOrder? Order { get; init; }

    [Key(7)] public CertificateFailure? Failure { get; init; }

    [Key(8)] public bool IsRenewalRequested { get; init; }

    /// <summary>When orders were last requested, oldest first. They count against the namespace's limit.</summary>
    [Key(9)] public ImmutableArray<DateTimeOffset> Attempts { get; init; } = [];

    public override string Key => Host;
}

[MessagePackObject]
public sealed record IssuedCertificate
{
    [Key(0)] public CertificateSource Source { get; init; }

    /// <summary>The ACME directory's URL or the secret's name; empty for the internal CA.</summary>
    [Key(1)] public string Origin { get; init; } = "";

    /// <summary>PEM, leaf first.</summary>
    [Key(2)] public string Chain { get; init; } = "";

    /// <summary>PEM, PKCS #8.</summary>
    [Key(3)] public string PrivateKey { get; init; } = "";

    [Key(4)] public string Issuer { get; init; } = "";

    /// <summary>In hexadecimal.</summary>
    [Key(5)] public string Serial { get; init; } = "";

    [Key(6)] public DateTimeOffset NotBefore { get; init; }

    [Key(7)] public DateTimeOffset NotAfter { get; init; }

    /// <summary>Null for a certificate from a secret.</summary>
    [Key(8)] public DateTimeOffset? RenewAt { get; init; }

    /// <summary>When to request the CA's renewal information (RFC 9773) next; null for never.</summary>
    [Key(9)] public DateTimeOffset? RenewalCheckAt { get; init; }

    /// <summary><see cref="RenewAt"/> lies in a window that the CA suggested.</summary>
    [Key(10)] public bool HasRenewalWindow { get; init; }

    public override string ToString() => $"certificate {Serial}";
}

/// <summary>Stored before the order is finalized, so that the next leader continues it.</summary>
[MessagePackObject]
public sealed record AcmeOrder
{
    [Key(0)] public required string DirectoryUrl { get; init; }

    [Key(1)] public required string Url { get; init; }

    /// <summary>PEM, PKCS #8.</summary>
    [Key(2)] public required string PrivateKey { get; init; }

    [Key(3)] public int Failures { get; init; }

    public override string ToString() => Url;
}

[MessagePackObject]
public sealed record CertificateFailure
{
    [Key(0)] public required string Error { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }

    /// <summary>Consecutive failed attempts.</summary>
    [Key(2)] public int Count { get; init; }

    /// <summary>Null if only a change of the service, a secret or the settings can help.</summary>
    [Key(3)] public DateTimeOffset? RetryAt { get; init; }

    /// <summary>The CA set <see cref="RetryAt"/>.</summary>
    [Key(4)] public bool IsRateLimited { get; init; }

    /// <summary>The leader could not fetch the challenge either. Once it can, it retries early.</summary>
    [Key(5)] public bool IsUnreachable { get; init; }

    /// <summary>The version of the <see cref="AcmeSettings"/> that were used. Newer ones end the backoff.</summary>
    [Key(6)] public ulong SettingsVersion { get; init; }
}
