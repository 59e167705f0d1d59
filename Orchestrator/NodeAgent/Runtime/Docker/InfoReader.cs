using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class InfoReader
{
    private const int MaxLabels = 256;
    private const int MaxLabelLength = 256;
    private const int MaxResources = 256;

    public static NodeDescription Read(Engine.SystemInfoResponse info) => new()
    {
        Runtime = DockerRuntime.KindName,
        EngineVersion = info.ServerVersion ?? "",
        Platform = new Platform { Architecture = info.Architecture ?? "", Os = info.OSType ?? "" },
        Resources = new NodeResources
        {
            NanoCpus = info.NCPU * SizeSyntax.NanoCpusPerCpu,
            MemoryBytes = info.MemTotal,
            Generic = [.. (info.GenericResources ?? []).Select(Generic).OfType<GenericResource>().Take(MaxResources)],
        },
        EngineLabels = Labels(info),
        Plugins = Plugins(info),
    };

    private static ImmutableSortedDictionary<string, string> Labels(Engine.SystemInfoResponse info)
    {
        var given = (info.Labels ?? []).OfType<string>().Where(label => label.Length <= MaxLabelLength).Take(MaxLabels)
            .Select(label => label.Split('=', 2))
            .Select(parts => KeyValuePair.Create(parts[0], parts.ElementAtOrDefault(1) ?? ""));
        var derived = new Dictionary<string, string?>
        {
            [DerivedLabels.StorageDriver] = info.Driver, [DerivedLabels.KernelVersion] = info.KernelVersion,
            [DerivedLabels.OperatingSystem] = info.OperatingSystem,
        };
        var known = derived.Where(label => label.Value is { Length: > 0 });
        return StringMap.Empty.SetItems(given).SetItems(
            known.Select(label => KeyValuePair.Create(label.Key, label.Value!)));
    }

    private static GenericResource? Generic(Engine.GenericResource resource) => resource switch
    {
        { DiscreteResourceSpec: { Kind: { Length: > 0 and <= MaxLabelLength } kind, Value: > 0 and var count } } =>
            new() { Kind = kind, Count = count },
        { NamedResourceSpec: { Kind: { Length: > 0 and <= MaxLabelLength } kind, Value: { Length: > 0 } unit } } =>
            new() { Kind = kind, Unit = unit },
        _ => null,
    };

    /// <summary>Sorted, so that the node description is stable.</summary>
    private static ImmutableArray<string> Plugins(Engine.SystemInfoResponse info)
    {
        var plugins = info.Plugins ?? new Engine.PluginsInfo();
        var all = Typed("Volume", plugins.Volume)
            .Concat(Typed("Network", plugins.Network))
            .Concat(Typed("Authorization", plugins.Authorization))
            .Concat(Typed("Log", plugins.Log))
            .Concat(Typed(ContainerRuntimes.PluginType, info.Runtimes?.Keys))
            .Concat(Typed(ContainerRuntimes.DefaultPluginType, info.DefaultRuntime is [_, ..] name ? [name] : null));
        return [.. all.Distinct().Order(StringComparer.Ordinal)];
    }

    private static IEnumerable<string> Typed(string type, IEnumerable<string>? names) =>
        (names ?? []).Select(name => $"{type}/{name}");
}
