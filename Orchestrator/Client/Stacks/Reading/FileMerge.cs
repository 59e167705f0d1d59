using System.Collections.Frozen;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>
/// Merges a later Compose file into an earlier one. Maps are merged, lists are concatenated without duplicates, and
/// other values are replaced. <see cref="Rules"/> has the exceptions by path.
/// </summary>
internal static class FileMerge
{
    public const string Service = "services.*";

    private static readonly string[] NamedSections = ["services", "networks", "volumes", "secrets", "configs"];

    private static readonly FrozenDictionary<string, Func<YamlValue, YamlValue, string, YamlValue>> Rules =
        new Dictionary<string, Func<YamlValue, YamlValue, string, YamlValue>>
        {
            ["services.*.build"] = Build,
            ["services.*.build.args"] = MergeKeyValues,
            ["services.*.build.labels"] = MergeKeyValues,
            ["services.*.command"] = Replace,
            ["services.*.entrypoint"] = Replace,
            ["services.*.healthcheck.test"] = Replace,
            ["services.*.logging"] = Logging,
            ["services.*.environment"] = MergeKeyValues,
            ["services.*.labels"] = MergeKeyValues,
            ["services.*.annotations"] = MergeKeyValues,
            ["services.*.sysctls"] = MergeKeyValues,
            ["services.*.deploy.labels"] = MergeKeyValues,
            ["networks.*.labels"] = MergeKeyValues,
            ["volumes.*.labels"] = MergeKeyValues,
            ["volumes.*.x-swarmnet-backup.command"] = Replace,
            ["volumes.*.x-swarmnet-backup.restore-command"] = Replace,
            ["secrets.*.labels"] = MergeKeyValues,
            ["configs.*.labels"] = MergeKeyValues,
            ["services.*.networks"] = MergeNames,
            ["services.*.depends_on"] = MergeNames,
            ["services.*.ports"] = Ports,
            ["services.*.volumes"] = Keyed(MountKey),
            ["services.*.devices"] = Keyed(DeviceKey),
            ["services.*.secrets"] = SecretsOrConfigs("/run/secrets"),
            ["services.*.configs"] = SecretsOrConfigs("/"),
            ["services.*.extra_hosts"] = Hosts,
            ["services.*.dns"] = Appended(TextKey),
            ["services.*.dns_opt"] = Lists,
            ["services.*.dns_search"] = Appended(TextKey),
            ["services.*.env_file"] = Appended(PathKey),
            ["services.*.label_file"] = Appended(PathKey),
            ["services.*.tmpfs"] = Lists,
        }.ToFrozenDictionary();

    public static YamlMap Merge(YamlMap prior, YamlMap later, string path = "")
    {
        var entries = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        foreach (var entry in prior.Entries)
            entries[entry.Key] = entry;
        foreach (var entry in later.Entries)
            if (entry.Value.Tag == MergeTag.Reset)
                entries.Remove(entry.Key);
            else if (entries.TryGetValue(entry.Key, out var before))
                entries[entry.Key] =
                    entry with { Value = Merge(before.Value, entry.Value, ChildPath(path, entry.Key)) };
            else
                entries[entry.Key] = entry;
        return new YamlMap([.. entries.Values], later.Location);
    }

    /// <summary>The path of a value: <c>services.*.image</c>.</summary>
    public static string ChildPath(string path, string key) =>
        path.Length == 0 ? key : $"{path}.{(NamedSections.Contains(path) ? "*" : key)}";

    private static YamlValue Merge(YamlValue prior, YamlValue later, string path) => (prior, later) switch
    {
        _ when later.Tag == MergeTag.Override || prior.IsNull => later,
        _ when later.IsNull => prior,
        _ when Rules.TryGetValue(path, out var rule) => rule(prior, later, path),
        (YamlMap first, YamlMap second) => Merge(first, second, path),
        (YamlList, YamlList) => Lists(prior, later, path),
        _ => later,
    };

    private static YamlValue Replace(YamlValue prior, YamlValue later, string path) => later;

    private static YamlValue Build(YamlValue prior, YamlValue later, string path) =>
        ShortForms.Build(prior) is YamlMap first && ShortForms.Build(later) is YamlMap second
            ? Merge(first, second, path)
            : later;

    private static YamlValue Logging(YamlValue prior, YamlValue later, string path)
    {
        if (prior is not YamlMap first || later is not YamlMap second)
            return later;
        var (driver, other) = (TextOf(first, "driver"), TextOf(second, "driver"));
        return driver.Length == 0 || other.Length == 0 || driver == other ? Merge(first, second, path) : later;
    }

    /// <summary>Merges KEY=VALUE settings. A later KEY without a value also replaces an earlier KEY=VALUE.</summary>
    private static YamlValue MergeKeyValues(YamlValue prior, YamlValue later, string path)
    {
        if (ShortForms.Pairs(prior) is not { } first || ShortForms.Pairs(later) is not { } second)
            return later;
        var entries = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        foreach (var entry in first.Entries.Concat(second.Entries))
            if (entry.Value.Tag == MergeTag.Reset)
                entries.Remove(entry.Key);
            else
                entries[entry.Key] = entry;
        return new YamlMap([.. entries.Values], later.Location);
    }

    private static YamlValue MergeNames(YamlValue prior, YamlValue later, string path) =>
        ShortForms.Names(prior) is { } first && ShortForms.Names(later) is { } second
            ? Merge(first, second, path)
            : later;

    private static YamlList Lists(YamlValue prior, YamlValue later, string path) => MergeByKey(prior, later, TextKey);

    /// <summary>Concatenates lists whose order matters. A repeated item keeps its first position.</summary>
    private static Func<YamlValue, YamlValue, string, YamlValue> Appended(Func<YamlValue, string?> keyOf) =>
        (prior, later, _) => new YamlList(
            [
                .. ShortForms.List(prior).Items.Concat(ShortForms.List(later).Items)
                    .DistinctBy(item => keyOf(item) ?? (object)item),
            ],
            later.Location);

    /// <summary>Entries match by published port. Docker Compose also requires the same target.</summary>
    private static YamlList Ports(YamlValue prior, YamlValue later, string path) => WarnIfComposeKeepsMore(
        MergeByKey(prior, later, PortKey), MergeByKey(prior, later, port => $"{PortKey(port)} {PortOf(port).Target}"),
        prior, "published port");

    /// <param name="merged">the result under the rules of <c>docker stack deploy</c></param>
    /// <param name="byCompose">the result under the rules of Docker Compose</param>
    private static YamlList WarnIfComposeKeepsMore(YamlList merged, YamlList byCompose, YamlValue prior, string key) =>
        merged with
        {
            Warning = merged.Items.Length < byCompose.Items.Length
                ? $"an entry replaces an earlier one with the same {key}, although Docker Compose would keep both: "
                    + "list the wanted entries after !override"
                : (prior as YamlList)?.Warning,
        };

    private static Func<YamlValue, YamlValue, string, YamlValue> Keyed(Func<YamlValue, string?> keyOf) =>
        (prior, later, _) => MergeByKey(prior, later, keyOf);

    /// <summary>An entry replaces one with the same source (as in docker stack) or target (as in Compose).</summary>
    /// <param name="folder">the base of relative targets</param>
    private static Func<YamlValue, YamlValue, string, YamlValue> SecretsOrConfigs(string folder) => (prior, later, _) =>
    {
        var bySource = MergeByKey(prior, later, SourceKey);
        var merged = MergeByKey(bySource, later, TargetKey); // the later entries only replace themselves again
        return WarnIfComposeKeepsMore(merged, MergeByKey(prior, later, TargetKey), prior, "source");

        string? TargetKey(YamlValue item)
        {
            var name = item is YamlMap map && TextOf(map, "target") is { Length: > 0 } path ? path : SourceKey(item);
            return name is null ? null : Path.Combine(folder, name);
        }
    };

    private static YamlValue Hosts(YamlValue prior, YamlValue later, string path) =>
        prior is YamlMap first && later is YamlMap second
            ? Merge(first, second, path)
            : MergeByKey(ShortForms.Hosts(prior), ShortForms.Hosts(later), item => TextKey(item)?.Replace('=', ':'));

    /// <param name="keyOf">a later item replaces earlier ones with the same key; null never matches</param>
    private static YamlList MergeByKey(YamlValue prior, YamlValue later, Func<YamlValue, string?> keyOf)
    {
        var added = ShortForms.List(later).Items;
        var keys = added.Select(keyOf).OfType<string>().ToHashSet(StringComparer.Ordinal);
        var kept = ShortForms.List(prior).Items.Where(item => keyOf(item) is not { } key || !keys.Contains(key));
        return new YamlList([.. kept, .. added], later.Location);
    }

    private static ShortPort PortOf(YamlValue port) => port switch
    {
        YamlText text => ShortPort.Of(text.Text),
        YamlMap map => new ShortPort(
            TextOf(map, "host_ip"), TextOf(map, "published"), TextOf(map, "target"), TextOf(map, "protocol")),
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
        YamlMap map => TextOf(map, "target").TrimEnd('/'),
        _ => null,
    };

    private static string? PathKey(YamlValue file) =>
        file is YamlText text ? Path.Combine(text.Location.Source.Folder, text.Text) : null;

    private static string? DeviceKey(YamlValue device) => device switch
    {
        YamlText text => text.Text.Split(':') is [_, ['/', ..] target, ..] ? target : text.Text.Split(':')[0],
        YamlMap map => TextOf(map, "target") is { Length: > 0 } target ? target : TextOf(map, "source"),
        _ => null,
    };

    private static string? SourceKey(YamlValue item) => item is YamlMap map ? TextOf(map, "source") : TextKey(item);

    private static string? TextKey(YamlValue item) => (item as YamlText)?.Text;

    private static string TextOf(YamlMap map, string key) => map.Find(key) is YamlText text ? text.Text : "";
}
