using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>A service whose network or volumes this service's tasks share.</summary>
/// <remarks>Each task runs on the node of one of that service's tasks, and only as long as that task does.</remarks>
/// <param name="Service">name or id</param>
public sealed record Dependency(string Service)
{
    public bool Network { get; init; }

    public bool Volumes { get; init; }

    public bool ReadOnly { get; init; }

    public string Description => (Network, Volumes) switch
    {
        (true, true) => "network and volumes",
        (true, false) => "network",
        _ => "volumes",
    };
}

/// <summary>Parses <c>swarmnet.network-from=SERVICE</c> and <c>swarmnet.volumes-from=SERVICE[:ro|:rw],…</c></summary>
public static class Dependencies
{
    private const int MaxSources = 16;

    internal static OptionType<ImmutableArray<Dependency>> NetworkType =>
        new("service", ParseNetwork) { Empty = [], IsLenient = true };

    internal static OptionType<ImmutableArray<Dependency>> VolumesType =>
        new("service", ParseVolumes) { Empty = [], IsLenient = true, FlagKind = FlagKind.EditableList };

    /// <summary>Each service once, in the order in which the labels name them.</summary>
    public static ImmutableArray<Dependency> Of(ServiceSpec spec) =>
        Merge(ServiceOptions.NetworkFrom.Of(spec), ServiceOptions.VolumesFrom.Of(spec));

    /// <inheritdoc cref="Of(ServiceSpec)"/>
    public static ImmutableArray<Dependency> Of(
        ImmutableSortedDictionary<string, string> service, ImmutableSortedDictionary<string, string> container)
    {
        var labels = container.SetItems(service);
        return Merge(ServiceOptions.NetworkFrom.Read(labels), ServiceOptions.VolumesFrom.Read(labels));
    }

    private static ImmutableArray<Dependency> Merge(
        ImmutableArray<Dependency> network, ImmutableArray<Dependency> volumes) =>
        network.IsEmpty ? volumes : volumes.Aggregate(network, WithVolumes);

    private static ImmutableArray<Dependency> WithVolumes(ImmutableArray<Dependency> all, Dependency source)
    {
        for (var i = 0; i < all.Length; i++)
            if (string.Equals(all[i].Service, source.Service, StringComparison.OrdinalIgnoreCase))
                return all.SetItem(i, all[i] with { Volumes = true, ReadOnly = source.ReadOnly });
        return all.Add(source);
    }

    private static ParsedValue<ImmutableArray<Dependency>> ParseNetwork(string text) =>
        new([new Dependency(text.Trim()) { Network = true }], IsName(text.Trim()) ? null : "a service name");

    private static ParsedValue<ImmutableArray<Dependency>> ParseVolumes(string text)
    {
        var items = text.Split(',', StringSplitOptions.TrimEntries).Select(item => item.Split(':', 2)).ToArray();
        var sources = items.GroupBy(item => item[0], StringComparer.OrdinalIgnoreCase)
            .Select(same => new Dependency(same.Key) { Volumes = true, ReadOnly = same.Last() is [_, "ro"] })
            .ToImmutableArray();
        if (items.Any(item => !IsName(item[0]) || item is [_, not ("ro" or "rw")]))
            return new(sources, "a comma-separated list of SERVICE or SERVICE:ro");
        if (items.Length > MaxSources)
            return new(sources, $"at most {MaxSources} services");
        return new(sources, items.Length == sources.Length ? null : "each service only once");
    }

    /// <summary>A possible service name or ID.</summary>
    private static bool IsName(string text) =>
        text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');
}
