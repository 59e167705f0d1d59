using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>A bearer token, <c>(id).(secret)</c>. It is shown once; only the id and a digest are stored.</summary>
public sealed class AccessToken
{
    private readonly string _secret;

    private AccessToken(string id, string secret) => (Id, _secret) = (id, secret);

    public string Id { get; }

    public static AccessToken Create(IdSource ids) => new(ids.Next(), ids.Next());

    /// <returns>null if the text is malformed</returns>
    public static AccessToken? TryParse(string text) =>
        text.Split('.') is [var id, var secret] && IdSource.IsValid(id) && IdSource.IsValid(secret)
            ? new AccessToken(id, secret)
            : null;

    /// <summary>The whole token. A secret.</summary>
    public string Reveal() => $"{Id}.{_secret}";

    /// <summary>Omits the secret, so that it is never logged by accident.</summary>
    public override string ToString() => $"{Id}.…";

    /// <summary>The secret has 129 random bits, so the digest cannot be brute-forced.</summary>
    public byte[] Digest() => SHA256.HashData(Encoding.ASCII.GetBytes(_secret));

    public bool Matches(ReadOnlyMemory<byte> digest) => CryptographicOperations.FixedTimeEquals(Digest(), digest.Span);
}
