using System.Text.RegularExpressions;
using Orchestrator.Control.Safety;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Networks;

internal static class NetworkList
{
    /// <param name="state">null unless this node is a manager</param>
    /// <param name="local">all networks of this node's engine that are not the cluster's</param>
    public static Task RespondAsync(HttpContext http, StateSnapshot? state, IEnumerable<NetworkDto> local)
    {
        var filters = ListFilters.Of(http, "name", "id", "driver", "scope", "type", "label", "dangling");
        var (names, ids) = (Patterns(filters["name"]), Patterns(filters["id"]));
        var inUse = state is null ? null : new InUse(state);
        var predefined = local.ToLookup(network => NodeNetworks.Has(network.Name));
        var matching = predefined[true]
            .Concat(state?.Networks.Values.Select(network => NetworkMapper.ToDto(network, state.Scope)) ?? [])
            .Concat(predefined[false])
            .Where(network =>
                Matches(names, network.Name)
                && Matches(ids, network.Id)
                && filters.Any("driver", driver => driver == network.Driver)
                && filters.Any("scope", scope => scope == network.Scope)
                && filters.Any("type", type => IsOfType(type, network))
                && filters.Labels("label", network.Labels ?? StringMap.Empty)
                && filters.Any("dangling", text => Flag(text) == IsUnused(inUse, network)));
        return Respond.JsonAsync(http, [.. matching], WireJson.Default.IReadOnlyListNetworkDto);
    }

    /// <summary>An invalid regular expression is matched literally.</summary>
    private static Regex[] Patterns(IReadOnlyList<string> texts) =>
    [
        .. texts.Select(text =>
            ClientPattern.TryParse(text, out _) ?? ClientPattern.TryParse(Regex.Escape(text), out _)!),
    ];

    private static bool Matches(Regex[] patterns, string text) =>
        patterns.Length == 0 || patterns.Any(pattern => pattern.IsMatch(text));

    private static bool IsOfType(string type, NetworkDto network) => type switch
    {
        "builtin" => NodeNetworks.Has(network.Name),
        "custom" => !NodeNetworks.Has(network.Name),
        _ => throw ApiException.Bad($"Invalid filter 'type={type}': expected builtin or custom"),
    };

    private static bool IsUnused(InUse? inUse, NetworkDto network) =>
        inUse is not null && network.Scope == PredefinedNetworks.SwarmScope
        && !inUse.IsUsed(NetworkId.From(network.Id));

    private static bool Flag(string text) => text switch
    {
        "1" or "true" => true,
        "0" or "false" => false,
        _ => throw ApiException.Bad($"Invalid filter 'dangling={text}': expected true or false"),
    };
}
