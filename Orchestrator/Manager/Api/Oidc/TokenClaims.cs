using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>The claims of a validated OIDC token. An identity provider's mappings turn them into a principal.</summary>
internal sealed class TokenClaims(JsonElement payload, DateTimeOffset expiresAt)
{
    private const string Email = "email";
    private const int MaxTextLength = 200;
    private const int DigestLength = 16;

    public DateTimeOffset ExpiresAt { get; } = expiresAt;

    /// <summary>Entra ID sends <c>xms_edov</c> instead: the user's tenant has verified the address's domain.</summary>
    private bool IsEmailVerified =>
        Values("email_verified").Concat(Values("xms_edov")).FirstOrDefault() is "true" or "1";

    /// <summary>The items of a list, or the only value. An e-mail address counts only if it is verified.</summary>
    /// <param name="claim">a name, or a path such as <c>realm_access.roles</c></param>
    public IEnumerable<string> Values(string claim)
    {
        if ((claim == Email && !IsEmailVerified) || Find(payload, claim) is not { } value)
            return [];
        if (value.ValueKind == JsonValueKind.Array)
            return value.EnumerateArray().Select(TextOf).OfType<string>();
        return TextOf(value) is { } text ? [text] : [];
    }

    /// <returns>null if the token names no user or gets no role</returns>
    public Principal? PrincipalFor(IdentityProvider provider)
    {
        var groups = Values(provider.GroupsClaim).ToHashSet(StringComparer.Ordinal);
        ImmutableArray<RoleBinding> bindings =
        [
            .. provider.Groups.Where(mapping => groups.Contains(mapping.Group)).SelectMany(mapping => mapping.Bindings)
                .Concat(provider.Rules.Where(Matches).SelectMany(rule => rule.Bindings)).Distinct(),
        ];
        return !bindings.IsEmpty && NameFor(provider) is { } name ? new Principal(name, bindings, ExpiresAt) : null;
    }

    /// <summary>Why <see cref="PrincipalFor"/> returns null. It does not reveal the provider's mappings.</summary>
    public string RejectionFor(IdentityProvider provider)
    {
        if (NameFor(provider) is not { } name)
            return provider.UserClaim == Email
                ? "the token has no verified e-mail address: have the provider set the claim email_verified (Entra ID: "
                    + $"xms_edov) to true, or use 'swarmnet identity-provider update {provider.Name} --user-claim sub'"
                : $"the token lacks the claim {provider.UserClaim}, which names the user";
        if (Values($"_claim_names.{provider.GroupsClaim}").Any())
            return $"{name} has no role: the user has too many groups for a token, so the provider omitted them; have "
                + "it send only the groups that are assigned to the application";
        return $"{name} has no role: no group or rule of identity provider {provider.Name} matches the token (its "
            + $"groups: {Sanitize(string.Join(", ", Values(provider.GroupsClaim).DefaultIfEmpty("none")))}). "
            + "Groups must be in the token itself, because the userinfo endpoint is not read";
    }

    /// <summary>Makes a provider's text safe for logs and terminals. Different texts stay different.</summary>
    public static string Sanitize(string text)
    {
        if (text.Length <= MaxTextLength && text.All(IsPrintable))
            return text;
        var start = string.Concat(text.Take(MaxTextLength - DigestLength).Select(c => IsPrintable(c) ? c : '?'));
        return $"{start}~{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..DigestLength]}";
    }

    private static bool IsPrintable(char c) => char.GetUnicodeCategory(c) is not (UnicodeCategory.Control
        or UnicodeCategory.Format or UnicodeCategory.Surrogate or UnicodeCategory.LineSeparator
        or UnicodeCategory.ParagraphSeparator);

    private static JsonElement? Find(JsonElement parent, string path)
    {
        if (parent.ValueKind != JsonValueKind.Object)
            return null;
        if (parent.TryGetProperty(path, out var value))
            return value;
        if (path.Split('.', 2) is [var first, var rest] && parent.TryGetProperty(first, out value))
            return Find(value, rest);
        return null;
    }

    private static string? TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => value.GetRawText(),
        _ => null,
    };

    private string? NameFor(IdentityProvider provider) =>
        Values(provider.UserClaim).ToList() is [{ Length: > 0 } user] ? $"{provider.Name}:{Sanitize(user)}" : null;

    private bool Matches(ClaimRule rule) =>
        rule.Claims.All(claim => Values(claim.Key).Any(value => MatchesPattern(value, claim.Value)));

    private static bool MatchesPattern(string value, string pattern) =>
        pattern is [.. var prefix, '*'] ? value.StartsWith(prefix, StringComparison.Ordinal) : value == pattern;
}
