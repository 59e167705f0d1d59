namespace Orchestrator.Core.Options;

/// <summary>A gateway option for one host or path: an item of <see cref="RouteOptions.Overrides"/>.</summary>
/// <param name="Host">empty for all hosts of the service</param>
/// <param name="Path">a prefix; empty for all paths</param>
/// <param name="Text">the option's label value; null removes the inherited one</param>
public sealed record RouteOverride(string Host, string Path, ServiceOption Option, string? Text)
{
    private const string FlagPrefix = "--domain-";
    private const string Negation = "no-";
    private const int MaxItems = 500;

    public string Route => Host.Length + Path.Length == 0 ? "/" : Host + Path;

    /// <summary>The item sets one header of a list. Only the options for headers allow commas.</summary>
    internal bool SetsHeader => Option.Type.AllowsCommas && Text is not null;

    /// <summary>Identifies the item in a list: a route has one value per option, or one per header name.</summary>
    internal string Key =>
        SetsHeader ? $"{Route} {NameOf(Option)}={Option.Type.ItemKey!(Text!)}" : $"{Route} {NameOf(Option)}";

    public bool AppliesTo(string host, string path) =>
        (Host.Length == 0 || Host == host) && RouteOverrides.IsUnder(path, Path);

    public override string ToString() =>
        Text is null ? $"{Route} {Negation}{NameOf(Option)}" : $"{Route} {NameOf(Option)}={Text}";

    internal static OptionType<ImmutableArray<RouteOverride>> ListType => new("'route option'", ParseList)
    {
        Empty = [],
        FlagKind = FlagKind.EditableList,
        AllowsCommas = true,
        ItemKey = item => ParseLine(item)?.Key ?? item,
        Normalize = text => OptionTypes.Validated(text, ParseList),
    };

    /// <returns>the items; for invalid text, no items and a description of what was expected</returns>
    private static ParsedValue<ImmutableArray<RouteOverride>> ParseList(string text)
    {
        var lines = OptionTypes.SplitItems(text, allowsCommas: true);
        if (lines.Length > MaxItems)
            return new([], Expected: $"at most {MaxItems} items");
        ImmutableArray<RouteOverride> items = [.. lines.Select(ParseLine).OfType<RouteOverride>()];
        if (items.IsEmpty || items.Length < lines.Length)
            return new([], "'[HOST][/PATH] OPTION=VALUE' or '[HOST][/PATH] no-OPTION' on each line, with one of "
                + $"the options {string.Join(", ", RouteOptions.PerRoute.Select(NameOf))}");
        foreach (var item in items)
            if (item.Option.Validate(item.Text) is { } error)
                return new([], Expected: $"a valid value for {item.Route} ({error})");
        var duplicate = items.CountBy(item => item.Key).FirstOrDefault(key => key.Value > 1).Key;
        return duplicate is null ? new(items) : new([], Expected: $"only one line for '{duplicate}'");
    }

    private static string NameOf(ServiceOption option) => option.Flag[FlagPrefix.Length..];

    /// <summary>Parses <c>[HOST][/PATH] OPTION=VALUE</c> or <c>[HOST][/PATH] no-OPTION</c>. The value is not validated,
    /// because a command that removes an item may omit it.</summary>
    private static RouteOverride? ParseLine(string line)
    {
        if (line.Split(' ', 2, StringSplitOptions.TrimEntries) is not [var scope, var setting])
            return null;
        // The parser of domains needs a host, so a scope such as /admin is parsed as */admin.
        var hasHost = !scope.StartsWith('/');
        if (GatewayOptions.ParseDomain(hasHost ? scope : DomainName.Any + scope) is not { Port: 0 } route)
            return null;
        var parts = setting.Split('=', 2, StringSplitOptions.TrimEntries);
        var isNegated = parts.Length == 1 && setting.StartsWith(Negation, StringComparison.Ordinal);
        var name = isNegated ? setting[Negation.Length..] : parts[0];
        if (Array.Find(RouteOptions.PerRoute, known => NameOf(known) == name) is not { } option)
            return null;
        var text = parts.Length == 2 ? parts[1] : ImpliedText(option, isNegated);
        return new RouteOverride(hasHost ? route.Host : "", route.Path, option, text);
    }

    /// <summary>The <see cref="Text"/> of a setting without a value. A switch is turned on or off. For any other
    /// option, <c>no-OPTION</c> removes the inherited value, and <c>OPTION</c> alone has an empty one.</summary>
    private static string? ImpliedText(ServiceOption option, bool isNegated)
    {
        if (option.Type.FlagKind == FlagKind.Switch)
            return isNegated ? "false" : "true";
        return isNegated ? null : "";
    }
}
