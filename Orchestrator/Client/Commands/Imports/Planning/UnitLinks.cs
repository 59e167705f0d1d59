using System.Text;
using System.Text.RegularExpressions;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>A reason to migrate two units together. A unit is a stack, or a service outside a stack.</summary>
/// <param name="Risk">the <c>--accept</c> value that allows separating them; null if they must stay together</param>
internal sealed record UnitLink(string First, string Second, string? Risk, string Text)
{
    /// <returns>the end of the link that is outside these units; null unless exactly one end is</returns>
    public string? OtherEnd(IReadOnlyCollection<string> units) =>
        new[] { First, Second }.Where(end => !units.Contains(end)).ToList() is [var outside] ? outside : null;
}

/// <summary>Finds the stacks to import together, because no overlay network spans Docker Swarm and swarmnet.</summary>
internal static partial class UnitLinks
{
    public static ImmutableArray<UnitLink> Of(ImportState state)
    {
        var services = state.Old.Services.Where(service => !state.Old.IsJob(service))
            .OrderBy(service => service.Name, StringComparer.Ordinal).ToList();
        return [.. NetworkLinks(state.Old, services).Concat(DataLinks(state.New, services)).Distinct()];
    }

    /// <summary>Partitions the units into connected components: linked units are in the same group.</summary>
    public static List<List<string>> Groups(IEnumerable<string> units, ImmutableArray<UnitLink> links)
    {
        var (remaining, groups) = (units.Distinct().ToList(), new List<List<string>>());
        while (remaining.Count > 0)
        {
            var group = new List<string>();
            for (var next = remaining[0]; next is not null;)
            {
                group.Add(next);
                remaining.Remove(next);
                next = links.Select(link => link.OtherEnd(group)).OfType<string>().FirstOrDefault(remaining.Contains);
            }
            groups.Add(group);
        }
        return groups;
    }

    private static IEnumerable<UnitLink> NetworkLinks(OldSwarm old, List<OldService> services)
    {
        var networks =
            from service in services
            from attachment in service.Networks
            let network = old.Network(attachment.Target)
            where network?.Driver == "overlay"
            group new Member(service, [.. attachment.Aliases ?? [], service.Name]) by network.Name;
        return networks.SelectMany(network =>
            LinkAllPairs(network.Select(member => member.Service.CutoverUnit), ImportRisks.SharedNetwork,
                    $"they share network {network.Key}")
                .Concat(network.SelectMany(member => DependenciesOf(member.Service, network, old))));
    }

    /// <summary>A word in the caller's env, command or configs is a dependency if it names a service of another unit
    /// on the network, and none of the caller's own unit.</summary>
    private static IEnumerable<UnitLink> DependenciesOf(
        OldService caller, IGrouping<string, Member> network, OldSwarm old)
    {
        var words = WordsOf(caller, old);
        var ownUnit = network.Where(member => member.Service.CutoverUnit == caller.CutoverUnit);
        words.ExceptWith(ownUnit.SelectMany(member => member.DnsNames));
        foreach (var (other, names) in network) // the names of the caller's own unit no longer match
            if (names.FirstOrDefault(words.Contains) is { } name)
                yield return new(caller.CutoverUnit, other.CutoverUnit, ImportRisks.Dependency,
                    $"{caller.Name} refers to {name} on network {network.Key}");
    }

    /// <summary>Units that share a local volume must move together. A shared host path or remote volume links them
    /// only if one of them writes to it, and the user may accept that risk.</summary>
    private static IEnumerable<UnitLink> DataLinks(NewCluster cluster, List<OldService> services) =>
        from service in services
        from storage in TaskStorage.Of(service, cluster)
        where storage.Name.Length > 0 && storage.Kind is StorageKind.Local or StorageKind.HostPath or StorageKind.Remote
        group (service.CutoverUnit, Storage: storage) by storage.Name into users
        let first = users.First().Storage
        where first.Kind == StorageKind.Local || users.Any(user => !user.Storage.Mount.ReadOnly)
        from link in LinkAllPairs(
            users.Select(user => user.CutoverUnit), first.Kind == StorageKind.Local ? null : ImportRisks.SharedData,
            $"they share {(first.Mount.Type == "volume" ? "volume" : "the directory")} {users.Key}")
        select link;

    private static IEnumerable<UnitLink> LinkAllPairs(IEnumerable<string> units, string? risk, string text) =>
        from first in units.Distinct()
        from second in units.Distinct()
        where string.CompareOrdinal(first, second) < 0
        select new UnitLink(first, second, risk, text);

    private static HashSet<string> WordsOf(OldService service, OldSwarm old)
    {
        var container = service.Spec.TaskTemplate?.ContainerSpec;
        var configs = old.Configs.Where(config => service.Spec.ConfigNames().Contains(config.Spec.Name))
            .Select(config => Encoding.UTF8.GetString((config.Spec.Data ?? default).Span));
        return (container?.Env ?? []).Select(entry => entry.Split('=', 2)[^1])
            .Concat(container?.Command ?? []).Concat(container?.Args ?? []).Concat(configs)
            .SelectMany(text => Separator().Split(text)).ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    [GeneratedRegex("[^A-Za-z0-9_-]+")]
    private static partial Regex Separator();

    private sealed record Member(OldService Service, string[] DnsNames);
}
