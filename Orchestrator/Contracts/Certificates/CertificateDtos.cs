namespace Orchestrator.Contracts;

public sealed record CertificateDto
{
    public string Host { get; set; } = "";

    /// <summary><c>acme</c>, <c>internal</c> or <c>secret</c>; <c>none</c> if unused and never issued.</summary>
    public string Source { get; set; } = "";

    /// <summary>pending, valid, staging, expiring, failing, expired or unused.</summary>
    public string State { get; set; } = "";

    public IReadOnlyList<string> Services { get; set; } = [];

    /// <summary>The ACME directory or the secret that the served certificate came from.</summary>
    public string? Origin { get; set; }

    public string? Issuer { get; set; }

    public string? Serial { get; set; }

    public DateTimeOffset? NotBefore { get; set; }

    public DateTimeOffset? NotAfter { get; set; }

    /// <summary>The next retry or renewal.</summary>
    public DateTimeOffset? NextAttempt { get; set; }

    /// <summary>Consecutive failed attempts.</summary>
    public int Failures { get; set; }

    public string? Error { get; set; }

    /// <summary>PEM, leaf first. Lists omit it.</summary>
    public string? Chain { get; set; }
}

public sealed record InternalCaDto
{
    /// <summary>PEM.</summary>
    public string Certificate { get; set; } = "";
}

/// <summary>In an update, a missing field keeps its value, and an empty one restores the default.</summary>
public sealed record AcmeSettingsDto
{
    /// <summary>An update also accepts <c>production</c> and <c>staging</c> for Let's Encrypt.</summary>
    public string? Directory { get; set; }

    public string? Email { get; set; }

    /// <summary>PEM certificates that verify the directory's HTTPS.</summary>
    public string? Root { get; set; }

    [JsonPropertyName("EABKeyID")]
    public string? EabKeyId { get; set; }

    /// <summary>Base64url. Never in a response.</summary>
    [JsonPropertyName("EABKey")]
    public string? EabKey { get; set; }

    /// <summary>The URL of the cluster's account, once it is registered. Only in a response.</summary>
    public string? Account { get; set; }

    /// <summary>The domains that use DNS-01. Only in a response.</summary>
    [JsonPropertyName("DNS")]
    public IReadOnlyList<DnsDomainDto>? Dns { get; set; }

    /// <summary>Adds or replaces domains. Only in an update, by an administrator.</summary>
    [JsonPropertyName("DNSAdd")]
    public IReadOnlyList<DnsDomainDto>? DnsAdd { get; set; }

    /// <summary>Removes domains. Only in an update, by an administrator.</summary>
    [JsonPropertyName("DNSRemove")]
    public IReadOnlyList<string>? DnsRemove { get; set; }
}

public sealed record DnsDomainDto
{
    /// <summary>Includes all names under it.</summary>
    public string Domain { get; set; } = "";

    /// <summary>The code of one of lego's DNS providers.</summary>
    public string Provider { get; set; } = "";

    /// <summary><c>NAMESPACE/NAME</c>, or a name in the request's namespace. It holds NAME=VALUE lines.</summary>
    public string Secret { get; set; } = "";

    /// <summary>The namespaces that may use the domain; <c>*</c> for all. Default: the request's namespace.</summary>
    public IReadOnlyList<string> Namespaces { get; set; } = [];

    /// <summary><c>IP[:PORT]</c> of the servers with which lego finds the zone. Default: the leader's.</summary>
    public IReadOnlyList<string> Resolvers { get; set; } = [];
}

[JsonSerializable(typeof(IReadOnlyList<CertificateDto>))]
[JsonSerializable(typeof(InternalCaDto))]
[JsonSerializable(typeof(AcmeSettingsDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class CertificateJson : JsonSerializerContext
{
    public static CertificateJson Wire { get; } = new(WireJson.CopyOptions());
}
