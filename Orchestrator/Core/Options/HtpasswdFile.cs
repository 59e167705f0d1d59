using System.Text.RegularExpressions;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Options;

/// <summary>Validates the secret of <see cref="GatewayOptions.BasicAuth"/>. Pure.</summary>
public static partial class HtpasswdFile
{
    /// <returns>the first error, which never quotes the file; null if the proxy can use every line</returns>
    public static string? Problem(ReadOnlySpan<byte> data)
    {
        string text;
        try
        {
            text = TextFile.Decode(data);
        }
        catch (FormatException)
        {
            return "the file is not UTF-8 text: save it as UTF-8";
        }
        var (users, number) = (new Dictionary<string, int>(StringComparer.Ordinal), 0);
        foreach (var line in text.Split('\n', StringSplitOptions.TrimEntries))
        {
            number++;
            if (line is "" or ['#', ..])
                continue;
            if (line.Split(':', 2) is not [{ Length: > 0 } user, var hash])
                return $"line {number}: expected USER:HASH, as 'htpasswd -nB USER' prints it";
            if (!SupportedHash().IsMatch(hash))
                return $"line {number}: " + (CostlyBcrypt().IsMatch(hash)
                    ? "the bcrypt cost is above the limit of 14: use 'htpasswd -nB -C 10 USER'"
                    : "the hash is not a complete bcrypt, $apr1$ or {SHA} hash: use 'htpasswd -nB USER'");
            if (!users.TryAdd(user, number))
                return $"line {number}: the user is already defined in line {users[user]}";
        }
        return users.Count == 0 ? "the file defines no user: add one with 'htpasswd -nB USER'" : null;
    }

    [GeneratedRegex(@"^(\$2[aby]\$(0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}"
        + @"|\$apr1\$[./A-Za-z0-9]{1,8}\$[./A-Za-z0-9]{22}|\{SHA\}[+/A-Za-z0-9]{27}=)\z")]
    private static partial Regex SupportedHash();

    [GeneratedRegex(@"^\$2[aby]\$(1[5-9]|[23][0-9])\$")]
    private static partial Regex CostlyBcrypt();
}
