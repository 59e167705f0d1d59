using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>An item of the option <c>swarmnet.storage</c>, such as <c>/data:scope=node</c>.</summary>
/// <param name="Target">normalized</param>
public sealed record StatedValue(string Target, string Key, string Value);

/// <summary>Applies the values that a service's labels state for its mounts. They are not stored with the table's
/// values, because a label applies to running tasks too, and a rollback keeps it. Pure.</summary>
public static class StatedValues
{
    private const string Expected = "items such as /data:scope=node, with backing=managed|host|remote|none, "
        + "scope=shared|node or on-loss=wait|continue";

    internal static OptionType<ImmutableArray<StatedValue>> Type { get; } = new("target:key=value", Parse)
    {
        Empty = [], FlagKind = FlagKind.List,
        Normalize = text => text.Length == 0 ? text : OptionTypes.Validated(text, Parse),
    };

    public static MountValues Apply(ServiceSpec spec, MountValues values)
    {
        if (ServiceOptions.VolumeFailover.IsSet(spec))
        {
            var failsOver = ServiceOptions.VolumeFailover.Of(spec);
            values = values.With(failsOver ? FailoverPolicy.Always : FailoverPolicy.Never, MountRow.Stated);
            if (failsOver && IsSeparable(spec, values))
                values = values.With(MountScope.Node, MountRow.Stated);
        }
        foreach (var item in ServiceOptions.Storage.Of(spec))
            if (item.Target == values.Target)
                values = Apply(item, values);
        var isRestated = values is { ScopeRow: MountRow.Stated } or { BackingRow: MountRow.Stated };
        if (!isRestated || values.Source.Length == 0 || values.LossRow is MountRow.Stated or MountRow.Cluster)
            return values;
        // The table's choice was made for another scope or backing.
        var isEverywhere = values is { Backing: Backing.Remote } or { Backing: Backing.Host, Scope: MountScope.Node };
        return values.With(isEverywhere ? FailoverPolicy.NodeLost : FailoverPolicy.Never, MountRow.Default);
    }

    /// <summary>With volume failover, the tasks use the files of whichever node they get.</summary>
    public static bool IsSeparable(ServiceSpec spec, MountValues values) => values.Backing == Backing.Host
        || (values is { Backing: Backing.Managed, Scope: not MountScope.Replica }
            && AutoscaleOptions.MaxConcurrency(spec) > 1);

    /// <returns>an error if an item states a value that its mount cannot have; otherwise null</returns>
    public static string? Conflict(ServiceSpec spec) => (
        from item in ServiceOptions.Storage.Of(spec)
        from mount in spec.Template.AllMounts().Where(mount => MountSources.Normalize(mount.Target) == item.Target)
            .DefaultIfEmpty(new() { Type = MountType.Volume, Target = item.Target }) // a VOLUME of the image
        let problem = ProblemOf(item, mount)
        where problem is not null
        select $"{ServiceOptions.Storage.DisplayName}: {item.Target} cannot have {item.Key}={item.Value}: {problem}")
        .FirstOrDefault();

    private static string? ProblemOf(StatedValue item, Mount mount)
    {
        if (mount.Type == MountType.Tmpfs || mount.IsScratch())
            return "its files end with the task";
        if (MountPaths.HostPathOf(mount) is not null)
            return item.Value is "managed" or "none" ? "it is a host path. Mount a volume instead" : null;
        if (mount.Source.Length == 0)
            return item.Key == "scope" || item.Value is "host" or "remote"
                ? "no named volume or host path is mounted there"
                : null;
        if (item.Key == "backing")
            return "the driver of a named volume decides that";
        return VolumeDrivers.IsLocal(mount.Volume?.Driver) ? null : "it is not on a node's disk";
    }

    private static MountValues Apply(StatedValue item, MountValues values) => item.Value switch
    {
        "managed" => values.With(Backing.Managed, MountRow.Stated),
        "host" => values.With(Backing.Host, MountRow.Stated),
        "remote" => values.With(Backing.Remote, MountRow.Stated),
        "none" => values.With(Backing.None, MountRow.Stated),
        "shared" => values.With(MountScope.Shared, MountRow.Stated),
        "node" => values.With(MountScope.Node, MountRow.Stated),
        "wait" => values.With(FailoverPolicy.Never, MountRow.Stated),
        _ => values.With(FailoverPolicy.NodeLost, MountRow.Stated),
    };

    private static ParsedValue<ImmutableArray<StatedValue>> Parse(string text)
    {
        var items = Array.ConvertAll(OptionTypes.SplitItems(text, allowsCommas: false), ParseItem);
        return items.Length > 0 && Array.TrueForAll(items, item => item is not null)
            ? new([.. items.OfType<StatedValue>()])
            : new([], Expected);
    }

    private static StatedValue? ParseItem(string text)
    {
        var colon = text.LastIndexOf(':');
        var pair = text[(colon + 1)..].Split('=');
        return colon > 0 && text[0] == '/' && pair is ["backing", "managed" or "host" or "remote" or "none"]
            or ["scope", "shared" or "node"] or ["on-loss", "wait" or "continue"]
            ? new(MountSources.Normalize(text[..colon]), pair[0], pair[1])
            : null;
    }
}
