using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Security;

/// <summary>
/// Lets in whoever has it: <c>(id).(secret)</c>. It is shown once; what is kept of it is the id and a digest.
/// </summary>
public sealed class AccessToken
{
    private readonly string _secret;

    private AccessToken(string id, string secret) => (Id, _secret) = (id, secret);

    public string Id { get; }

    public static AccessToken Create(IdSource ids) => new(ids.Next(), ids.Next());

    /// <returns>null when it cannot be one</returns>
    public static AccessToken? TryParse(string text) =>
        text.Split('.') is [var id, var secret] && Base36.IsText(id, IdSource.Length)
            && Base36.IsText(secret, IdSource.Length)
            ? new AccessToken(id, secret)
            : null;

    /// <summary>The whole token. A secret.</summary>
    public string Reveal() => $"{Id}.{_secret}";

    /// <summary>Without the secret, so that a log cannot get it by accident.</summary>
    public override string ToString() => $"{Id}.…";

    /// <summary>The secret has 129 random bits: nobody finds it by trying.</summary>
    public byte[] Digest() => SHA256.HashData(Encoding.ASCII.GetBytes(_secret));

    /// <summary>Whether that digest is of this secret; how long it takes tells nothing.</summary>
    public bool Fits(ReadOnlyMemory<byte> digest) => CryptographicOperations.FixedTimeEquals(Digest(), digest.Span);
}
