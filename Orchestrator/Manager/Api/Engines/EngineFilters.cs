using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.Extensions.Primitives;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Rewrites the <c>filters</c> argument of a request that goes to several engines.</summary>
internal static class EngineFilters
{
    /// <summary>Selects nodes by host name or id. Engines do not know this key.</summary>
    public const string Node = "node";

    /// <summary>Compose changes containers to match a list, so it must not get an incomplete one.</summary>
    public static bool AreFromCompose(ListFilters filters) =>
        filters["label"].Any(label => label.StartsWith("com.docker.compose.", StringComparison.Ordinal));

    /// <summary>The request's path and query for an engine: without the node filter.</summary>
    /// <param name="change">replaces the values of a key</param>
    /// <param name="omitted">the keys that the caller evaluates</param>
    /// <param name="arguments">replaces the request's query</param>
    public static string TargetOf(
        HttpContext http, ListFilters filters, Func<string, IEnumerable<string>>? change = null,
        string[]? omitted = null, IEnumerable<KeyValuePair<string, StringValues>>? arguments = null)
    {
        var query = new QueryBuilder((arguments ?? http.Request.Query).Where(argument => argument.Key != "filters"));
        var forwarded = new JsonObject();
        foreach (var key in filters.Keys.Except([Node, .. omitted ?? []]))
            forwarded[key] = new JsonObject((change?.Invoke(key) ?? filters[key]).Distinct()
                .Select(value => KeyValuePair.Create(value, (JsonNode?)true)));
        if (forwarded.Count > 0)
            query.Add("filters", forwarded.ToJsonString());
        return http.Request.Path.ToUriComponent() + query.ToQueryString().ToUriComponent();
    }
}
