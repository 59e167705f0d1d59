using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Turns <c>container_name</c> and the aliases in <c>links</c> into network aliases. It lists
/// every use of a name on a network, and adds an alias for each name that is unambiguous and missing.</summary>
internal sealed partial class StackAliases
{
    public const string ContainerName = "container_name";
    public const string Links = "links";

    private readonly ILookup<(string Service, string Network), string> _implied;

    public StackAliases(Section root, ServiceSelection services)
    {
        var external = root.Children("networks")
            .Where(network => ExternalName.Of(network.Value, network.Key) is not null)
            .Select(network => network.Key).ToArray();
        var uses = services.Enabled.SelectMany(pair =>
            OwnNames(pair.Key, pair.Value, services).Concat(LinkAliases(pair.Value, services, external)));
        _implied = uses.GroupBy(use => (use.Network, use.Name.ToLowerInvariant()))
            .SelectMany(group => AliasesToAdd([.. group])).OrderBy(use => use.Name, StringComparer.Ordinal)
            .ToLookup(use => (use.Service, use.Network), use => use.Name);
    }

    /// <summary>The names that the service has in addition to its key and its explicit aliases.</summary>
    public IEnumerable<string> Of(string service, string network) => _implied[(service, network)];

    /// <summary>Docker Compose refuses a duplicate. Swarm mode ignores the key.</summary>
    public static void RequireUniqueContainerNames(ServiceSelection services)
    {
        foreach (var same in services.Enabled.GroupBy(entry => entry.Value.Text(ContainerName)))
            foreach (var (_, service) in same.Key is null or "" ? [] : same.Skip(1))
                service.Error(ContainerName, $"service {same.First().Key} has this name too: rename one of the two");
    }

    private static IEnumerable<NameUse> OwnNames(string key, Section service, ServiceSelection services)
    {
        var container = service.Text(ContainerName);
        foreach (var network in ServiceConnections.NetworksOf(service, services))
        {
            yield return new NameUse(key, network, key);
            if (service.Text("hostname") is { } hostname)
                yield return new NameUse(key, network, hostname);
            if (container is { Length: > 0 })
                yield return new NameUse(key, network, container, service, ContainerName);
        }
        foreach (var (network, options) in service.Children("networks"))
            foreach (var alias in options.Texts("aliases"))
                yield return new NameUse(key, network, alias.Text);
    }

    /// <summary>Skips external networks, where an alias such as <c>db</c> would attract other stacks' calls.</summary>
    private static IEnumerable<NameUse> LinkAliases(Section service, ServiceSelection services, string[] external)
    {
        foreach (var link in service.Texts(Links))
        {
            if (!link.Text.Contains(':', StringComparison.Ordinal) && !services.Defines(link.Text))
                service.Warning(Links, $"has no effect: {services.ProblemOf(link.Text)}", link.Location);
            else if (service.Text("network_mode") == "bridge")
            {
                service.Warning(Links, "has no effect with network_mode: bridge, which has no service discovery: "
                    + "remove network_mode from both services", link.Location);
                continue;
            }
            if (link.Text.Split(':') is not [var target, var alias] || target == alias)
                continue;
            string[] common = services.Enabled.TryGetValue(target, out var other)
                ? [.. ServiceConnections.NetworksOf(service, services)
                    .Intersect(ServiceConnections.NetworksOf(other, services)).Except(external)]
                : [];
            if (common.Length == 0)
                service.Warning(Links, $"the alias {Excerpt.Of(alias)} has no effect: "
                    + (services.ProblemOf(target) ?? "the two services share no network of this stack"), link.Location);
            foreach (var network in common)
                yield return new NameUse(target, network, alias, service, Links);
        }
    }

    /// <summary>Warns of a name that is invalid or ambiguous, and omits it. In Compose, two links may use one alias for
    /// different services, since each is private to a container. A network alias would load balance instead.</summary>
    /// <param name="group">all uses of one name on one network</param>
    private static IEnumerable<NameUse> AliasesToAdd(NameUse[] group)
    {
        var conflict = Array.Find(group, use => use.Service != group[0].Service);
        if (conflict is null && ValidName().IsMatch(group[0].Name))
        {
            var resolvesAnyway = group.Any(use => use.Source is null); // as a key, host name or explicit alias
            return resolvesAnyway ? [] : [group[0]];
        }
        foreach (var use in group)
        {
            var other = use.Service == group[0].Service ? conflict : group[0];
            use.Source?.Warning(use.Key, $"{Excerpt.Of(use.Name)} is not added to DNS, because it is "
                + (other is null ? "not a valid host name" : $"also a name of service {other.Service}")
                + $": use the name {use.Service}");
        }
        return [];
    }

    [GeneratedRegex(@"^(?=.{1,253}$)[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\z")]
    private static partial Regex ValidName();

    /// <summary>A name that should resolve to a service on a network.</summary>
    /// <param name="Source">the service whose setting <c>Key</c> adds the name; null if it needs no new alias</param>
    private sealed record NameUse(string Service, string Network, string Name, Section? Source = null, string Key = "");
}
