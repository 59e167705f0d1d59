using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Core.Primitives;

/// <summary><c>SWMTKN-2-(digest of the CA)-(expiry)-(secret)</c>. The secret is an HMAC of the expiry under the role's
/// ordinary token, so the cluster stores nothing, and a rotation revokes it. The client derives such a token, and the
/// leader derives it again to verify it.</summary>
public static class ExpiringJoinToken
{
    public const string Prefix = "SWMTKN-2-";

    /// <summary>Unix seconds in decimal.</summary>
    public const int ExpiryLength = 11;

    /// <param name="ordinary">the whole token of a role, as the cluster stores it</param>
    public static string Derive(string ordinary, DateTimeOffset time)
    {
        var expiry = time.ToUnixTimeSeconds().ToString($"D{ExpiryLength}", CultureInfo.InvariantCulture);
        var signature = HMACSHA256.HashData(Encoding.ASCII.GetBytes(ordinary), Encoding.ASCII.GetBytes(expiry));
        return $"{Prefix}{ordinary.Split('-')[2]}-{expiry}-{IdSource.ToBase36(signature, IdSource.Length)}";
    }
}
