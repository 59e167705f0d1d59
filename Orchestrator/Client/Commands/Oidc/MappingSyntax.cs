namespace Orchestrator.Client.Commands.Oidc;

internal static class MappingSyntax
{
    private const string Role = "role";

    /// <summary>Splits at the last <c>=</c>, because LDAP's group names contain some.</summary>
    public static GroupMappingDto ParseGroup(string text) => text.LastIndexOf('=') is > 0 and var at
        ? new() { Group = text[..at], Roles = text[(at + 1)..].Split(',') }
        : throw new FormatException("expected GROUP=ROLE, such as developers=deployer:blue");

    public static ClaimRuleDto ParseRule(string text)
    {
        var claims = new SortedDictionary<string, string>(StringComparer.Ordinal);
        List<string> roles = [];
        foreach (var field in CsvFields.Split(text))
        {
            if (field.Split('=', 2) is not [{ Length: > 0 } name, var value])
                throw new FormatException("expected CLAIM=VALUE,...,role=ROLE");
            if (name == Role)
                roles.Add(value);
            else if (!claims.TryAdd(name, value))
                throw new FormatException($"the claim {name} is given twice: use one rule for each value");
        }
        return new ClaimRuleDto { Claims = claims, Roles = roles };
    }

    public static string Format(GroupMappingDto mapping) => $"{mapping.Group}={string.Join(',', mapping.Roles)}";

    public static string Format(ClaimRuleDto rule) => string.Join(
        ',', rule.Claims.Select(x => $"{x.Key}={x.Value}").Concat(rule.Roles.Select(x => $"{Role}={x}")));

    public static bool HaveSameClaims(ClaimRuleDto x, ClaimRuleDto other) =>
        x.Claims.Count == other.Claims.Count && !x.Claims.Except(other.Claims).Any();
}
