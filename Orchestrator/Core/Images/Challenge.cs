using System.Net.Http.Headers;

namespace Orchestrator.Core.Images;

/// <summary>A registry's challenge: <c>Bearer realm="https://…",service="…",scope="…"</c>, or <c>Basic</c>.</summary>
/// <param name="Realm">the token server; null for Basic</param>
internal sealed record Challenge(Uri? Realm, string Service, string Scope)
{
    /// <returns>null if no challenge is supported</returns>
    public static Challenge? Read(IEnumerable<AuthenticationHeaderValue> headers)
    {
        var offers = headers.ToArray();
        foreach (var offer in offers.Where(offer => Is(offer, "Bearer")))
        {
            var parts = Parts(offer.Parameter ?? "");
            if (Uri.TryCreate(parts.GetValueOrDefault("realm"), UriKind.Absolute, out var realm))
                return new Challenge(
                    realm, parts.GetValueOrDefault("service", ""), parts.GetValueOrDefault("scope", ""));
        }
        return offers.Any(offer => Is(offer, "Basic")) ? new Challenge(null, "", "") : null;
    }

    private static bool Is(AuthenticationHeaderValue offer, string scheme) =>
        offer.Scheme.Equals(scheme, StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses comma-separated name=value pairs. Quoted values may contain commas.</summary>
    private static Dictionary<string, string> Parts(string text)
    {
        var parts = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        for (var at = 0; at < text.Length;)
        {
            var sign = text.IndexOf('=', at);
            if (sign < 0)
                break;
            var name = text[at..sign].Trim(' ', ',');
            var isQuoted = sign + 1 < text.Length && text[sign + 1] == '"';
            var start = isQuoted ? sign + 2 : sign + 1;
            var end = text.IndexOf(isQuoted ? '"' : ',', start);
            end = end < 0 ? text.Length : end;
            parts[name] = text[start..end];
            at = end + 1;
        }
        return parts;
    }
}
