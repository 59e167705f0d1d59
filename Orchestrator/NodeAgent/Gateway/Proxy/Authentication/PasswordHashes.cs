using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using BCrypt.Net;
using Orchestrator.Core.Security;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Authentication;

/// <summary>Verifies the hashes that <c>htpasswd</c> writes: bcrypt, Apache's MD5 and SHA-1. Pure.</summary>
[SuppressMessage("Security", "CA5350", Justification = "The file format prescribes SHA-1.")]
[SuppressMessage("Security", "CA5351", Justification = "The file format prescribes MD5.")]
internal static class PasswordHashes
{
    private const string Apache = "$apr1$";
    private const string Sha = "{SHA}";
    private const string Digits = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    public static bool Verify(byte[] password, string hash)
    {
        if (hash.StartsWith(Sha, StringComparison.Ordinal))
            return CredentialDigest.FixedTimeEquals(hash, Sha + Convert.ToBase64String(SHA1.HashData(password)));
        if (hash.StartsWith(Apache, StringComparison.Ordinal))
            return CredentialDigest.FixedTimeEquals(hash, ApacheMd5(password, hash[Apache.Length..].Split('$')[0]));
        try
        {
            return BCrypt.Net.BCrypt.Verify(Encoding.UTF8.GetString(password), hash);
        }
        catch (Exception e) when (e is SaltParseException or ArgumentException or FormatException)
        {
            return false;
        }
    }

    /// <summary>MD5-crypt, as in <c>apr_md5_encode</c>, which dictates every step and the byte order.</summary>
    private static string ApacheMd5(byte[] password, string saltText)
    {
        var salt = Encoding.UTF8.GetBytes(saltText);
        var alternate = MD5.HashData([.. password, .. salt, .. password]);
        List<byte> input = [.. password, .. Encoding.ASCII.GetBytes(Apache), .. salt];
        for (var i = 0; i < password.Length; i++)
            input.Add(alternate[i % alternate.Length]);
        for (var bits = password.Length; bits > 0; bits >>= 1)
            input.Add((bits & 1) == 1 ? (byte)0 : password[0]);
        var digest = MD5.HashData([.. input]);
        for (var round = 0; round < 1000; round++)
        {
            var (first, last) = round % 2 == 1 ? (password, digest) : (digest, password);
            digest = MD5.HashData(
                [.. first, .. round % 3 == 0 ? [] : salt, .. round % 7 == 0 ? [] : password, .. last]);
        }
        var text = new StringBuilder($"{Apache}{saltText}$");
        for (var i = 0; i < 5; i++)
            Append((digest[i] << 16) | (digest[i + 6] << 8) | digest[i == 4 ? 5 : i + 12], digits: 4);
        Append(digest[11], digits: 2);
        return text.ToString();

        void Append(int value, int digits)
        {
            for (; digits > 0; digits--, value >>= 6)
                text.Append(Digits[value & 63]);
        }
    }
}
