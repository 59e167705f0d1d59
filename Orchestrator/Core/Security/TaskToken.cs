using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>A task's service account token: <c>swarmnet-task_TASK.ACCOUNT.EXPIRY.HMAC</c>. It is not stored.</summary>
public sealed record TaskToken(TaskId Task, string AccountId, DateTimeOffset ExpiresAt)
{
    public const string Prefix = "swarmnet-task_";

    private const int MaxLength = 256;

    /// <returns>null if the text is malformed; the signature is not checked</returns>
    public static TaskToken? Parse(string text) =>
        text.Length <= MaxLength && text.StartsWith(Prefix, StringComparison.Ordinal)
        && text[Prefix.Length..].Split('.') is [{ Length: > 0 } task, { Length: > 0 } account, var expiry, _]
        && uint.TryParse(expiry, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            ? new TaskToken(new TaskId(task), account, DateTimeOffset.FromUnixTimeSeconds(seconds))
            : null;

    /// <summary>The prefix is signed too, so that no other use of the key yields such a token.</summary>
    public string Sign(ReadOnlySpan<byte> key)
    {
        var claims = string.Create(
            CultureInfo.InvariantCulture, $"{Prefix}{Task.Value}.{AccountId}.{ExpiresAt.ToUnixTimeSeconds()}");
        return $"{claims}.{Base64Url.EncodeToString(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(claims)))}";
    }

    public bool IsSignedAs(string text, ReadOnlySpan<byte> key) =>
        !key.IsEmpty && CredentialDigest.FixedTimeEquals(Sign(key), text);
}
