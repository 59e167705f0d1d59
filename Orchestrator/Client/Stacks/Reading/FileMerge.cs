using System.Collections.Frozen;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>
/// Merges a later Compose file into an earlier one. Maps are merged, lists are concatenated without duplicates, and
/// other values are replaced.
/// </summary>
internal static class FileMerge
{
    public const string Service = "services.*";

    private static readonly string[] Named = ["services", "networks", "volumes", "secrets", "configs"];

    private static readonly FrozenDictionary<string, Func<YamlValue, YamlValue, string, YamlValue>> Rules =
        new Dictionary<string, Func<YamlValue, YamlValue, string, YamlValue>>
        {
            ["services.*.build"] = Build,
            ["services.*.build.args"] = Pairs,
            ["services.*.build.labels"] = Pairs,
            ["services.*.command"] = Replace,
            ["services.*.entrypoint"] = Replace,
            ["services.*.healthcheck.test"] = Replace,
            ["services.*.logging"] = Logging,
            ["services.*.environment"] = Pairs,
            ["services.*.labels"] = Pairs,
            ["services.*.annotations"] = Pairs,
            ["services.*.sysctls"] = Pairs,
            ["services.*.deploy.labels"] = Pairs,
            ["networks.*.labels"] = Pairs,
            ["volumes.*.labels"] = Pairs,
            ["volumes.*.x-swarmnet-backup.command"] = Replace,
            ["volumes.*.x-swarmnet-backup.restore-command"] = Replace,
            ["secrets.*.labels"] = Pairs,
            ["configs.*.labels"] = Pairs,
            ["services.*.networks"] = Names,
            ["services.*.depends_on"] = Names,
            ["services.*.ports"] = Ports,
            ["services.*.volumes"] = Keyed(MountKey),
            ["services.*.devices"] = Keyed(DeviceKey),
            ["services.*.secrets"] = Files("/run/secrets"),
            ["services.*.configs"] = Files("/"),
            ["services.*.extra_hosts"] = Hosts,
            ["services.*.dns"] = Appended(item => (item as YamlText)?.Text),
            ["services.*.dns_opt"] = Lists,
            ["services.*.dns_search"] = Appended(item => (item as YamlText)?.Text),
            ["services.*.env_file"] = Appended(PathKey),
            ["services.*.label_file"] = Appended(PathKey),
            ["services.*.tmpfs"] = Lists,
        }.ToFrozenDictionary();

    public static YamlMap Merge(YamlMap below, YamlMap above, string path = "")
    {
        var entries = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        foreach (var entry in below.Entries)
            entries[entry.Key] = entry;
        foreach (var entry in above.Entries)
            if (entry.Value.Mark == YamlMark.Reset)
                entries.Remove(entry.Key);
            else if (entries.TryGetValue(entry.Key, out var before))
                entries[entry.Key] = entry with { Value = Merge(before.Value, entry.Value, Below(path, entry.Key)) };
            else
                entries[entry.Key] = entry;
        return new YamlMap([.. entries.Values], above.Place);
    }

    /// <summary>The path of a value: <c>services.*.image</c>.</summary>
    public static string Below(string path, string key) =>
        path.Length == 0 ? key : Named.Contains(path) ? $"{path}.*" : $"{path}.{key}";

    private static YamlValue Merge(YamlValue below, YamlValue above, string path) => (below, above) switch
    {
        _ when above.Mark == YamlMark.Override || below.IsNull => above,
        _ when above.IsNull => below,
        _ when Rules.TryGetValue(path, out var rule) => rule(below, above, path),
        (YamlMap first, YamlMap second) => Merge(first, second, path),
        (YamlList, YamlList) => Lists(below, above, path),
        _ => above,
    };

    private static YamlValue Replace(YamlValue below, YamlValue above, string path) => above;

    private static YamlValue Build(YamlValue below, YamlValue above, string path) =>
        ShortForms.Build(below) is YamlMap first && ShortForms.Build(above) is YamlMap second
            ? Merge(first, second, path)
            : above;

    /// <summary>Options are not merged if the log drivers differ.</summary>
    private static YamlValue Logging(YamlValue below, YamlValue above, string path)
    {
        if (below is not YamlMap first || above is not YamlMap second)
            return above;
        var (one, other) = (Word(first, "driver"), Word(second, "driver"));
        return one.Length == 0 || other.Length == 0 || one == other ? Merge(first, second, path) : above;
    }

    /// <summary>A name without a value has a meaning too, so it replaces one with a value.</summary>
    private static YamlValue Pairs(YamlValue below, YamlValue above, string path)
    {
        if (ShortForms.Pairs(below) is not { } first || ShortForms.Pairs(above) is not { } second)
            return above;
        var entries = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        foreach (var entry in first.Entries.Concat(second.Entries))
            if (entry.Value.Mark == YamlMark.Reset)
                entries.Remove(entry.Key);
            else
                entries[entry.Key] = entry;
        return new YamlMap([.. entries.Values], above.Place);
    }

    private static YamlValue Names(YamlValue below, YamlValue above, string path) =>
        ShortForms.Names(below) is { } first && ShortForms.Names(above) is { } second
            ? Merge(first, second, path)
            : above;

    private static YamlList Lists(YamlValue below, YamlValue above, string path) =>
        Joined(below, above, item => item is YamlText text ? text.Text : null);

    /// <summary>For lists whose order counts: a repeated item keeps its first position.</summary>
    private static Func<YamlValue, YamlValue, string, YamlValue> Appended(Func<YamlValue, string?> keyOf) =>
        (below, above, _) => new YamlList(
            [
                .. ShortForms.List(below).Items.Concat(ShortForms.List(above).Items)
                    .DistinctBy(item => keyOf(item) ?? (object)item),
            ],
            above.Place);

    private static YamlList Ports(YamlValue below, YamlValue above, string path) => WarnIfShorter(
        Joined(below, above, PortKey), Joined(below, above, port => $"{PortKey(port)} {PortOf(port).Target}"), below,
        "published port");

    /// <param name="merged">as by <c>docker stack deploy</c></param>
    /// <param name="byCompose">as by Docker Compose</param>
    private static YamlList WarnIfShorter(YamlList merged, YamlList byCompose, YamlValue below, string key) =>
        merged with
        {
            Warning = merged.Items.Length < byCompose.Items.Length
                ? $"an entry replaces an earlier one with the same {key}, although Docker Compose would keep both: "
                    + "list the wanted entries after !override"
                : (below as YamlList)?.Warning,
        };

    private static Func<YamlValue, YamlValue, string, YamlValue> Keyed(Func<YamlValue, string?> keyOf) =>
        (below, above, _) => Joined(below, above, keyOf);

    /// <summary>
    /// A later secret or config replaces one with the same source, as in <c>docker stack</c>, or with the same target,
    /// as in Compose.
    /// </summary>
    /// <param name="folder">of relative targets</param>
    private static Func<YamlValue, YamlValue, string, YamlValue> Files(string folder) => (below, above, _) =>
    {
        var merged = Joined(Joined(below, above, SourceKey), above, TargetKey);
        return WarnIfShorter(merged, Joined(below, above, TargetKey), below, "source");

        string? TargetKey(YamlValue item) =>
            (item is YamlMap map && Word(map, "target") is { Length: > 0 } own ? own : SourceKey(item)) is { } name
                ? Path.Combine(folder, name)
                : null;
    };

    private static YamlValue Hosts(YamlValue below, YamlValue above, string path) =>
        below is YamlMap first && above is YamlMap second
            ? Merge(first, second, path)
            : Joined(ShortForms.Hosts(below), ShortForms.Hosts(above), item =>
                (item as YamlText)?.Text.Replace('=', ':'));

    /// <param name="keyOf">a later item replaces earlier ones with the same key; null never matches</param>
    private static YamlList Joined(YamlValue below, YamlValue above, Func<YamlValue, string?> keyOf)
    {
        var later = ShortForms.List(above).Items;
        var keys = later.Select(keyOf).OfType<string>().ToHashSet(StringComparer.Ordinal);
        var kept = ShortForms.List(below).Items.Where(item => keyOf(item) is not { } key || !keys.Contains(key));
        return new YamlList([.. kept, .. later], above.Place);
    }

    private static ShortPort PortOf(YamlValue port) => port switch
    {
        YamlText text => ShortPort.Of(text.Text),
        YamlMap map => new ShortPort(
            Word(map, "host_ip"), Word(map, "published"), Word(map, "target"), Word(map, "protocol")),
        _ => default,
    };

    private static string? PortKey(YamlValue port)
    {
        var parts = PortOf(port);
        var protocol = string.IsNullOrEmpty(parts.Protocol) ? "tcp" : parts.Protocol;
        return string.IsNullOrEmpty(parts.Published)
            ? $"{parts.Target}/{protocol}"
            : $"{parts.HostIp}:{parts.Published}:/{protocol}";
    }

    private static string? MountKey(YamlValue mount) => mount switch
    {
        YamlText text => ShortMount.Of(text.Text).Target.TrimEnd('/'),
        YamlMap map => Word(map, "target").TrimEnd('/'),
        _ => null,
    };

    private static string? PathKey(YamlValue file) =>
        file is YamlText text ? Path.Combine(text.Place.Source.Folder, text.Text) : null;

    private static string? DeviceKey(YamlValue device) => device switch
    {
        YamlText text => text.Text.Split(':') is [_, ['/', ..] target, ..] ? target : text.Text.Split(':')[0],
        YamlMap map => Word(map, "target") is { Length: > 0 } target ? target : Word(map, "source"),
        _ => null,
    };

    private static string? SourceKey(YamlValue reference) => reference switch
    {
        YamlText text => text.Text,
        YamlMap map => Word(map, "source"),
        _ => null,
    };

    private static string Word(YamlMap map, string key) => map.Find(key) is YamlText text ? text.Text : "";
}
