using Labels = System.Collections.Generic.IReadOnlyDictionary<string, string>;

namespace Orchestrator.Core.Options;

/// <summary>
/// Breaks the deadlock between services that swap domains, where each waits for another to release a route. A
/// depth-first search finds each cycle. One service in the cycle first parks its routes: it moves them to an unused URL
/// path, which releases them but keeps its hosts, certificates and networks valid. Pure.
/// </summary>
public static class DomainSwaps
{
    private const string ParkingPath = "/.swarmnet-moving";

    /// <returns>the temporary domain label of one service in each cycle, by service name</returns>
    public static Dictionary<string, string> Park(IReadOnlyList<Update> updates)
    {
        var owners = updates.SelectMany(update => RoutesOf(update.Stored), (update, route) => (route, update))
            .ToLookup(pair => pair.route, pair => pair.update);
        var parked = new Dictionary<string, string>();
        var isFinished = new Dictionary<string, bool>(); // false while the service is on the current search path
        foreach (var update in updates)
            Visit(update);
        return parked;

        void Visit(Update update)
        {
            if (isFinished.TryAdd(update.Name, false))
            {
                foreach (var owner in RoutesOf(update.Desired).SelectMany(route => owners[route]))
                    if (owner.Name != update.Name)
                        Visit(owner);
                isFinished[update.Name] = true;
            }
            else if (!isFinished[update.Name])
                parked[update.Name] = ParkedLabel(update);
        }
    }

    private static IEnumerable<string> RoutesOf(Labels? labels) =>
        GatewayOptions.Domains.Read(labels).Select(GatewayOptions.NameOf);

    private static string ParkedLabel(Update update)
    {
        var kept = RoutesOf(update.Desired).ToHashSet();
        return string.Join(',',
            from route in GatewayOptions.Domains.Read(update.Stored)
            let name = GatewayOptions.NameOf(route)
            select name + (kept.Contains(name) ? "" : ParkingPath) + (route.Port > 0 ? $"={route.Port}" : ""));
    }

    public sealed record Update(string Name, Labels? Stored, Labels? Desired);
}
