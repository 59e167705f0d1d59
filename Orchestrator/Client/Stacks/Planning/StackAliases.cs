using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Turns <c>container_name</c> and the aliases in <c>links</c> into network aliases.</summary>
internal sealed partial class StackAliases
{
    public const string ContainerName = "container_name";
    public const string Links = "links";

    private readonly ILookup<(string Service, string Network), string> _implied;

    public StackAliases(Section root, ServiceChoice services)
    {
        var external = root.Parts("networks").Where(network => ExternalName.Of(network.Value, network.Key) is not null)
            .Select(network => network.Key).ToArray();
        var claims = services.Wanted.SelectMany(pair =>
            OwnNames(pair.Key, pair.Value).Concat(LinkAliases(pair.Value, services, external)));
        _implied = claims.GroupBy(claim => (claim.Network, claim.Name.ToLowerInvariant()))
            .SelectMany(same => Accept([.. same])).OrderBy(claim => claim.Name, StringComparer.Ordinal)
            .ToLookup(claim => (claim.Service, claim.Network), claim => claim.Name);
    }

    /// <summary>The names that the service has in addition to its key and its stated aliases.</summary>
    public IEnumerable<string> Of(string service, string network) => _implied[(service, network)];

    private static IEnumerable<Claim> OwnNames(string key, Section service)
    {
        var container = service.Text(ContainerName);
        foreach (var network in ServiceConnections.NetworksOf(service))
        {
            yield return new Claim(key, network, key);
            if (service.Text("hostname") is { } hostname)
                yield return new Claim(key, network, hostname);
            if (container is { Length: > 0 })
                yield return new Claim(key, network, container, service, ContainerName);
        }
        foreach (var (network, options) in service.Parts("networks"))
            foreach (var alias in options.Texts("aliases"))
                yield return new Claim(key, network, alias.Text);
    }

    /// <summary>On an external network, a name such as <c>db</c> would capture the traffic of other stacks.</summary>
    private static IEnumerable<Claim> LinkAliases(Section service, ServiceChoice services, string[] external)
    {
        foreach (var link in service.Texts(Links))
        {
            if (!link.Text.Contains(':', StringComparison.Ordinal) && !services.Defines(link.Text))
                service.Warning(Links, $"has no effect: {services.ProblemOf(link.Text)}", link.Place);
            if (link.Text.Split(':') is not [var target, var alias] || target == alias)
                continue;
            string[] common = services.Wanted.TryGetValue(target, out var other)
                ? [.. ServiceConnections.NetworksOf(service).Intersect(ServiceConnections.NetworksOf(other))
                    .Except(external)]
                : [];
            if (common.Length == 0)
                service.Warning(Links, $"the alias {Shown.Short(alias)} has no effect: "
                    + (services.ProblemOf(target) ?? "the two services share no network of this stack"), link.Place);
            foreach (var network in common)
                yield return new Claim(target, network, alias, service, Links);
        }
    }

    /// <summary>
    /// In Compose a link is private to one container, so two links may use one alias for different services. A network
    /// alias would balance between these.
    /// </summary>
    /// <param name="same">the claims to one name on one network</param>
    private static IEnumerable<Claim> Accept(Claim[] same)
    {
        var rival = Array.Find(same, claim => claim.Service != same[0].Service);
        if (rival is null && ValidName().IsMatch(same[0].Name))
            return same.Any(claim => claim.Source is null) ? [] : [same[0]];
        foreach (var claim in same)
        {
            var other = claim.Service == same[0].Service ? rival : same[0];
            claim.Source?.Warning(claim.Key, $"{Shown.Short(claim.Name)} is not added to DNS, because it is "
                + (other is null ? "not a valid host name" : $"also a name of service {other.Service}")
                + $": use the name {claim.Service}");
        }
        return [];
    }

    [GeneratedRegex(@"^(?=.{1,253}$)[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\z")]
    private static partial Regex ValidName();

    /// <summary>A name that is meant to lead to a service on a network.</summary>
    /// <param name="Source">the service whose key implies the name; null for a name that resolves anyway</param>
    private sealed record Claim(string Service, string Network, string Name, Section? Source = null, string Key = "");
}
