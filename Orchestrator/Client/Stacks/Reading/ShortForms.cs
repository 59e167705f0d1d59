namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Converts the short syntax of maps and lists to the long syntax.</summary>
internal static class ShortForms
{
    /// <summary><c>[A=1, B]</c> as <c>{A: 1, B: null}</c>; null when it is neither a map nor a list of texts.</summary>
    public static YamlMap? Pairs(YamlValue value) => ToMap(value, text =>
    {
        var sign = text.Text.IndexOf('=', StringComparison.Ordinal);
        return sign < 0
            ? new YamlEntry(text.Text, text.Location, YamlText.Null(text.Location))
            : new YamlEntry(text.Text[..sign], text.Location, new YamlText(text.Text[(sign + 1)..], true, text.Location)
            {
                Written = text.Written?.Split('=', 2)[^1], Variables = text.Variables,
            });
    });

    /// <summary><c>[a, b]</c> as <c>{a: null, b: null}</c>; null as <see cref="Pairs"/>.</summary>
    public static YamlMap? Names(YamlValue value) =>
        ToMap(value, text => new YamlEntry(text.Text, text.Location, YamlText.Null(text.Location)));

    public static YamlValue Build(YamlValue value) =>
        value is YamlText ? new YamlMap([new YamlEntry("context", value.Location, value)], value.Location) : value;

    public static YamlList List(YamlValue value) => value switch
    {
        YamlList list => list,
        { IsNull: true } => new YamlList([], value.Location),
        _ => new YamlList([value with { Tag = MergeTag.None }], value.Location) { Tag = value.Tag },
    };

    /// <summary><c>extra_hosts</c> as a list: <c>{db: [a, b]}</c> becomes <c>[db:a, db:b]</c>.</summary>
    public static YamlList Hosts(YamlValue value) => value is not YamlMap map ? List(value) : new YamlList(
        [
            .. from entry in map.Entries
               where entry.Value.Tag != MergeTag.Reset
               from item in entry.Value is YamlList list ? list.Items : ImmutableArray.Create(entry.Value)
               select item is not YamlText text ? item : new YamlText($"{entry.Key}:{text.Text}", true, text.Location)
               {
                   Written = $"{entry.Key}:{text.Written ?? text.Text}", Variables = text.Variables,
               },
        ],
        map.Location);

    private static YamlMap? ToMap(YamlValue value, Func<YamlText, YamlEntry> toEntry)
    {
        if (value is not YamlList list)
            return value as YamlMap;
        if (!list.Items.All(item => item is YamlText))
            return null;
        // For a repeated name, the last value wins but keeps the position of the first.
        var entries = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        foreach (var entry in list.Items.Cast<YamlText>().Select(toEntry))
            entries[entry.Key] = entry;
        return new YamlMap([.. entries.Values], list.Location) { Tag = list.Tag };
    }
}

/// <summary><c>[[HOST:]PUBLISHED:]TARGET[/PROTOCOL]</c>, split but not validated; absent parts are empty.</summary>
internal readonly record struct ShortPort(string HostIp, string Published, string Target, string Protocol)
{
    public static ShortPort Of(string text)
    {
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var (ports, protocol) = slash < 0 ? (text, "") : (text[..slash], text[(slash + 1)..]);
        var (rest, target) = SplitLast(ports);
        var (host, published) = SplitLast(rest);
        return new ShortPort(host.Trim('[', ']'), published, target, protocol);
    }

    private static (string Before, string Last) SplitLast(string text)
    {
        var colon = text.LastIndexOf(':');
        return colon < 0 ? ("", text) : (text[..colon], text[(colon + 1)..]);
    }
}

/// <summary><c>[SOURCE:]TARGET[:OPTION,…]</c>, split but not validated; absent parts are empty.</summary>
internal readonly record struct ShortMount(string Source, string Target, string Options)
{
    public static ShortMount Of(string text)
    {
        var parts = text.Split(':', 3);
        return parts switch
        {
            [var target] => new ShortMount("", target, ""),
            [var target, var options] when target.StartsWith('/') && !options.StartsWith('/') && options.Length > 0 =>
                new ShortMount("", target, options),
            [var source, var target] => new ShortMount(source, target, ""),
            _ => new ShortMount(parts[0], parts[1], parts[2]),
        };
    }
}

/// <summary><c>NAME:ADDRESS[,ADDRESS…]</c>, also with <c>=</c>; split but not validated.</summary>
internal readonly record struct ShortHost(string Name, ImmutableArray<string> Addresses)
{
    public static ShortHost Of(string text) => text.Split([':', '='], 2) is [var name, var addresses]
        ? new ShortHost(name, [.. addresses.Split(',').Select(address => address.Trim('[', ']', ' '))])
        : new ShortHost(text, [""]);
}
