using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Contexts;

/// <summary>The content of a context's file: the addresses of one cluster, and the credential for it.</summary>
internal sealed record ClusterContext
{
    private const int MaxHosts = 100;

    public IReadOnlyList<string> Hosts { get; set; } = [];

    public string? Description { get; set; }

    public string? Namespace { get; set; }

    /// <summary>PEM, as are the next two. Its presence turns TLS on.</summary>
    public string? CaCertificate { get; set; }

    public string? Certificate { get; set; }

    public string? Key { get; set; }

    public string? Token { get; set; }

    public SavedLogin? Login { get; set; }

    /// <summary>Only with ssh addresses, as is <see cref="LastFailover"/>.</summary>
    public IReadOnlyList<KnownManager>? Managers { get; set; }

    public LastFailover? LastFailover { get; set; }

    [JsonIgnore]
    public bool UsesSsh => Hosts.All(host => ApiAddress.Parse(host ?? "").Ssh is not null);

    [JsonIgnore]
    public bool HasCredential => (Certificate ?? Key ?? Token) is not null || Login is not null;

    public ClusterContext WithoutCredential() =>
        this with { Certificate = null, Key = null, Token = null, Login = null };

    /// <returns>null without a client certificate</returns>
    public DateTimeOffset? CertificateExpiry()
    {
        using var certificate = Certificate is null ? null : X509Certificate2.CreateFromPem(Certificate);
        return certificate?.NotAfter.ToUniversalTime();
    }

    /// <exception cref="FormatException">the settings cannot work, or would send a credential unencrypted</exception>
    public ClusterContext Validated()
    {
        if (Hosts.Count is 0 or > MaxHosts)
            throw new FormatException($"from 1 to {MaxHosts} hosts are needed");
        var isTcp = Hosts.Select(host => ApiAddress.Parse(host ?? "").IsTcp).ToList().TrueForAll(tcp => tcp);
        if (!isTcp && (HasCredential || CaCertificate is not null))
            throw new FormatException("a unix:// or ssh:// address takes no credential or CA");
        if (!isTcp && Hosts.Count > 1 && !UsesSsh)
            throw new FormatException("several hosts must all have tcp:// addresses, or all ssh:// addresses");
        if (isTcp && CaCertificate is null && (HasCredential || Hosts.Count > 1 || ApiAddress.RequiresTls(Hosts[0])))
            throw new FormatException(HasCredential
                ? "a credential is only sent over TLS, which needs the cluster's CA certificate"
                : "tls:// and several hosts need the cluster's CA certificate");
        if (CaCertificate is not null)
            Load("the CA certificate is not a certificate in PEM format",
                () => X509Certificate2.CreateFromPem(CaCertificate));
        if ((Certificate ?? Key) is not null)
            Load("the client certificate and its key must both be in PEM format, unencrypted, and belong together",
                () => X509Certificate2.CreateFromPem(Certificate, Key));
        if (Token is not null)
            CheckToken(Token);
        return this;
    }

    /// <exception cref="FormatException">it cannot be sent in a header; the message does not repeat it</exception>
    public static string CheckToken(string token) => token.Length > 0 && token.All(c => c is > ' ' and <= '~')
        ? token
        : throw new FormatException("the token must be one word of printable ASCII characters");

    private static void Load(string problem, Func<X509Certificate2> load)
    {
        try
        {
            load().Dispose();
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException(problem, e);
        }
    }
}

/// <summary>The result of <c>context login</c>. The times are by this host's clock.</summary>
internal sealed record SavedLogin(
    string Provider, string User, string Token, DateTimeOffset RenewAt, DateTimeOffset ExpiresAt,
    string? RefreshToken = null)
{
    /// <remarks>Renewed after half its lifetime, because a stream ends when its token expires.</remarks>
    public static SavedLogin Of(string provider, SignInResultDto result, DateTimeOffset now) => new(
        provider, result.User, result.Token, now.AddSeconds(result.Seconds / 2.0), now.AddSeconds(result.Seconds),
        result.RefreshToken);
}

[JsonSourceGenerationOptions(
    WriteIndented = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ClusterContext))]
[JsonSerializable(typeof(ContextMetaDto))]
internal sealed partial class ContextJson : JsonSerializerContext;
