using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Core.Security;

namespace Orchestrator.Control.Certificates;

/// <summary>The environment variables of a DNS provider, from a secret with one NAME=VALUE per line. Pure.</summary>
public sealed partial class DnsCredentials
{
    private const int MaxBytes = 64 * 1024;

    private readonly SortedDictionary<string, string> _variables = new(StringComparer.Ordinal);

    public DnsCredentials(Secret secret) => Problem = Read(secret);

    /// <summary>Why the secret is unusable, or null. The message never quotes the secret's data.</summary>
    public string? Problem { get; }

    public IReadOnlyDictionary<string, string> Variables => _variables;

    [GeneratedRegex("""^(?:export +)?(?<name>[A-Z][A-Z0-9_]*)=(?:"(?<value>.*)"|'(?<value>.*)'|(?<value>.*))$""")]
    private static partial Regex Assignment { get; }

    /// <summary>Variables that would load other code, or change the ACME client's account, hooks or logging.</summary>
    [GeneratedRegex("^(PATH$|LD_|GCONV_|BASH_|LEGO_(?!DISABLE_CNAME_SUPPORT$|EXPERIMENTAL_))")]
    private static partial Regex Reserved { get; }

    [GeneratedRegex("""\?[^\s"]*=[^\s"]*""")]
    private static partial Regex UrlQuery { get; }

    /// <summary>Settings that are no credentials. Any other variable may be one.</summary>
    [GeneratedRegex("^LEGO_|(^|_)(TTL|TIMEOUT|INTERVAL|RETRIES|REGION|ZONE|ZONE_NAME|ENDPOINT|URL|HOST|PORT|NAMESERVER|"
        + "MODE|ENVIRONMENT|ALGORITHM|VERSION|AUTH_METHOD)$")]
    private static partial Regex Setting { get; }

    /// <summary>Removes credentials and URL queries from a provider's error, which may quote URLs and responses. A
    /// value may be a list of tokens, so its parts are redacted too.</summary>
    /// <returns><see cref="ShortSecrets.Withheld"/> if a short credential occurs</returns>
    public string Redact(string text)
    {
        var secrets =
            from variable in _variables
            from part in variable.Value.Split(',', ':', '"', ' ', '@').Append(variable.Value)
            where part.Length >= ShortSecrets.SafeLength
            from form in FormsOf(part)
            orderby form.Length descending
            select (variable.Key, form);
        foreach (var (name, form) in secrets)
            text = text.Replace(form, $"[{name}]", StringComparison.Ordinal);
        text = UrlQuery.Replace(text, "");
        return ShortCredentials().SelectMany(FormsOf).Any(form => text.Contains(form, StringComparison.Ordinal))
            ? ShortSecrets.Withheld
            : text;
    }

    /// <summary>Whole values, and the tokens of a list of NAME:TOKEN.</summary>
    private IEnumerable<string> ShortCredentials() =>
        from variable in _variables
        where !Setting.IsMatch(variable.Key) && !bool.TryParse(variable.Value, out _)
        from part in variable.Value.Split(',').Where(item => item.Contains(':', StringComparison.Ordinal))
            .Select(item => item.Split(':')[^1]).Append(variable.Value)
        where ShortSecrets.IsShort(part)
        select part;

    private static string[] FormsOf(string value) => [value, Uri.EscapeDataString(value)];

    private string? Read(Secret secret)
    {
        if (secret.IsTemplate || secret.Driver is not null)
            return "templates and drivers provide values only to tasks: use a secret with stored data";
        if (secret.Data.Length > MaxBytes || secret.Data.Span.Contains((byte)0))
            return $"expected at most {MaxBytes / 1024} KiB of text";
        var lines = Encoding.UTF8.GetString(secret.Data.Span).Split('\n', StringSplitOptions.TrimEntries);
        foreach (var (index, line) in lines.Index().Where(line => line.Item is [not '#', ..]))
        {
            if (Assignment.Match(line) is not { Success: true, Groups: var groups })
                return $"line {index + 1} is not NAME=VALUE: 'lego dnshelp -c PROVIDER' lists the names";
            if (Reserved.IsMatch(groups["name"].Value))
                return $"line {index + 1} sets a variable of the system or of lego itself: keep only the provider's";
            _variables[groups["name"].Value] = groups["value"].Value;
        }
        return null;
    }
}
