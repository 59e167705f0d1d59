using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Api.Access;

internal static class UserCredentials
{
    /// <summary>Lets secret scanners recognize a token.</summary>
    public const string TokenPrefix = "swarmnet_";

    private static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(365);
    private static readonly TimeSpan TokenLifetime = TimeSpan.FromDays(90);
    private static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(3650);

    public static CredentialCheck CheckOf(string digest) => (state, now) =>
    {
        if (!state.IndexEntries.TryGetValue(IndexKey.Credential(digest), out var id))
            return null;
        var user = state.All(StoredKinds.Users)[id];
        var credential = user.Credentials.First(stored => stored.Digest == digest);
        if (credential.ExpiresAt <= now)
            return null;
        var ns = credential.Namespace.Length > 0 ? credential.Namespace : null;
        return new Principal(user.Name, user.Bindings, credential.ExpiresAt) { Namespace = ns };
    };

    /// <param name="secrets">receives the token, or the certificate and its key</param>
    public static UserCredential Issue(
        CredentialRequestDto request, string user, AccessSettings settings, IdSource ids, DateTimeOffset now,
        IssuedCredentialDto secrets)
    {
        var kind = request.Kind switch
        {
            "" or CredentialKinds.Certificate => CredentialKind.Certificate,
            CredentialKinds.Token => CredentialKind.Token,
            _ => throw ApiException.Bad($"Kind: '{request.Kind}' is not valid: use certificate or token"),
        };
        if (request.Seconds < 0 || request.Seconds > MaxLifetime.TotalSeconds)
            throw ApiException.Bad($"Seconds: the lifetime must be from 1 second to {MaxLifetime.TotalDays:0} days");
        var defaultLifetime = kind == CredentialKind.Token ? TokenLifetime : CertificateLifetime;
        var expiresAt = now + (request.Seconds > 0 ? TimeSpan.FromSeconds(request.Seconds) : defaultLifetime);
        string digest;
        if (kind == CredentialKind.Token)
        {
            secrets.Token = TokenPrefix + ids.Next() + ids.Next();
            digest = CredentialDigest.Of(secrets.Token);
        }
        else
        {
            using var certificate = ApiAuthority.IssueClient(settings, user, now, expiresAt);
            using var key = certificate.GetECDsaPrivateKey()!;
            (secrets.Certificate, secrets.Key) = (certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
            digest = CredentialDigest.Of(certificate);
        }
        return new UserCredential
        {
            Id = ids.Next(), Kind = kind, Digest = digest, CreatedAt = now, ExpiresAt = expiresAt,
            Namespace = request.Namespace,
        };
    }
}
