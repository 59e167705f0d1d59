namespace Orchestrator.Core.Model;

/// <summary>The CA for public domains.</summary>
[MessagePackObject]
public sealed record AcmeSettings : SingletonObject
{
    public const string OnlyKey = "acme";

    public const string LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";

    public const string LetsEncryptStaging = "https://acme-staging-v02.api.letsencrypt.org/directory";

    public static AcmeSettings Default { get; } = new();

    [Key(1)] public string DirectoryUrl { get; init; } = LetsEncrypt;

    [Key(2)] public string Email { get; init; } = "";

    /// <summary>PEM. If not empty, the directory's own TLS certificate must chain to one of these.</summary>
    [Key(3)] public string Roots { get; init; } = "";

    /// <summary>For external account binding; empty for none.</summary>
    [Key(4)] public string EabKeyId { get; init; } = "";

    /// <summary>Base64url. A secret: never shown again, never logged.</summary>
    [Key(5)] public string EabHmacKey { get; init; } = "";

    /// <summary>In the order of their names.</summary>
    [Key(6)] public ImmutableArray<DnsDomain> DnsDomains { get; init; } = [];

    public override string Key => OnlyKey;

    public static bool IsLetsEncrypt(string directoryUrl) => Uri.TryCreate(directoryUrl, UriKind.Absolute, out var url)
        && $".{url.IdnHost.TrimEnd('.')}".EndsWith(".letsencrypt.org", StringComparison.OrdinalIgnoreCase);

    /// <returns>the most specific domain that contains the host; null if the host uses HTTP-01</returns>
    public DnsDomain? DnsDomainOf(string host) => DnsDomains.IsEmpty ? null : DnsDomains
        .Where(domain => $".{host}".EndsWith($".{domain.Name}", StringComparison.Ordinal))
        .MaxBy(domain => domain.Name.Length);

    public override string ToString() => DirectoryUrl;
}

/// <summary>The cluster's account at one ACME directory.</summary>
[MessagePackObject]
public sealed record AcmeAccount : StoreObject
{
    [Key(0)] public required string DirectoryUrl { get; init; }

    /// <summary>PEM, PKCS #8.</summary>
    [Key(2)] public required string PrivateKey { get; init; }

    /// <summary>The public key's JWK thumbprint (RFC 7638).</summary>
    [Key(3)] public required string Thumbprint { get; init; }

    /// <summary>Empty until the CA has registered the key.</summary>
    [Key(4)] public string Url { get; init; } = "";

    /// <summary>The contact address that is registered with the CA.</summary>
    [Key(5)] public string Email { get; init; } = "";

    public override string Key => DirectoryUrl;

    public override string ToString() => $"account at {DirectoryUrl}";
}
