using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Core.Security;

namespace Orchestrator.Control.Certificates;

/// <summary>The environment variables of a DNS provider, from a secret with one NAME=VALUE per line. Pure.</summary>
public sealed partial class DnsCredentials
{
    private const int MaxBytes = 64 * 1024;

    /// <summary>Shorter values are not redacted: they are settings such as a TTL, and occur in other text.</summary>
    private const int MinRedactedValue = 4;

    private const int MinRedactedPart = 12;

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

    /// <summary>Removes credentials and URL queries from a provider's error, which may quote URLs and responses. A
    /// value may be a list of tokens, so its parts are redacted too.</summary>
    public string Redact(string text)
    {
        var secrets =
            from variable in _variables
            where variable.Value.Length >= MinRedactedValue
            from part in variable.Value.Split(',', ':', '"', ' ', '@').Where(part => part.Length >= MinRedactedPart)
                .Append(variable.Value)
            from form in new[] { part, Uri.EscapeDataString(part) }
            orderby form.Length descending
            select (variable.Key, form);
        foreach (var (name, form) in secrets)
        {
            // Other short values, such as a region, are no words that a reader could infer from the text around them.
            if (ShortSecrets.IsShort(form) && form.All(char.IsLetter) && text.Contains(form, StringComparison.Ordinal))
                return ShortSecrets.Withheld;
            text = text.Replace(form, $"[{name}]", StringComparison.Ordinal);
        }
        return UrlQuery.Replace(text, "");
    }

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
