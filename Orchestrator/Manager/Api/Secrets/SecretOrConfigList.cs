using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Secrets;

internal static class SecretOrConfigList
{
    /// <summary>Lists secrets or configs, with only the current version of each name.</summary>
    public static IEnumerable<SecretOrConfig> Find(FileKind kind, StateSnapshot state, HttpContext http)
    {
        var filters = ListFilters.Of(http, "id", "name", "names", "label");
        return kind.All(state).Where(file =>
            !file.IsReplaced && IsNamed(file, filters) && filters.Labels("label", file.Labels));
    }

    /// <summary>Unlike for other objects, the id and name filters are combined with OR.</summary>
    private static bool IsNamed(SecretOrConfig file, ListFilters filters) =>
        filters["id"].Count + filters["name"].Count + filters["names"].Count == 0
        || filters["id"].Any(id => file.Id.Value.StartsWith(id, StringComparison.Ordinal))
        || filters["name"].Any(name => file.Name.StartsWith(name, StringComparison.Ordinal))
        || filters["names"].Contains(file.Name);
}
