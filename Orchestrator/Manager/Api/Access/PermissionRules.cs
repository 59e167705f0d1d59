using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Parses permissions as users write them. Pure.</summary>
internal static class PermissionRules
{
    /// <param name="rule"><c>VERBS:KINDS</c>. Kinds have no wildcard: <c>read</c> would include join tokens.</param>
    public static Permission[] Parse(string? rule) => rule?.Split(':') is [var verbs, var kinds]
        ? [.. from kind in kinds.Split(',', StringSplitOptions.TrimEntries)
              from verb in verbs.Split(',', StringSplitOptions.TrimEntries)
              from permission in verb == "*" ? OfKind(kind) : [Find(verb, kind)]
              select permission]
        : throw ApiException.Bad($"'{rule}' is not a valid rule: expected VERBS:KINDS, such as read,update:service");

    public static Permission Find(string verb, string kind) => PermissionCatalog.Find($"{verb} {kind}")
        ?? throw ApiException.Bad(
            $"'{verb} {kind}' is not a permission: use one of {string.Join(", ", OfKind(kind).AsEnumerable())}");

    private static Permission[] OfKind(string kind) =>
        PermissionCatalog.All.Where(permission => permission.Kind == kind).ToArray() is { Length: > 0 } found
            ? found
            : throw ApiException.Bad($"'{kind}' is not a kind: use one of "
                + string.Join(", ", PermissionCatalog.All.Select(permission => permission.Kind).Distinct()));
}
