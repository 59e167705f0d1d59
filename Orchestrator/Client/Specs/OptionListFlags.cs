using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>The flags of options whose type is an <see cref="OptionTypes.ItemList"/>.</summary>
internal static class OptionListFlags
{
    public static IEnumerable<ListFlag> All() =>
        ServiceOptions.All.Where(option => option.Type.ItemKey is not null).Select(FlagOf);

    public static OrderedFlag<string> FlagOf(ServiceOption option) => new(option.Flag[2..], option.Help)
    {
        Section = OptionFlags.SectionOf(option),
        Value = option.Type.Name,
        RemoveHelp = $"a value of {option.Flag}",
        Parse = text => [.. OptionTypes.SplitItems(option.Type.Normalize(text), option.Type.AllowsCommas)],
        Key = option.Type.ItemKey!,
        Split = text => OptionTypes.SplitItems(text, option.Type.AllowsCommas),
        Matches = (text, item) => option.Type.ItemKey!(text) == option.Type.ItemKey!(item),
        Get = spec => Read(spec, option),
        Set = (spec, items) => spec.Labels =
            OptionFlags.With(spec.Labels, option, string.Join(option.Type.AllowsCommas ? '\n' : ',', items ?? [])),
    };

    public static string[]? Read(ServiceSpecDto spec, ServiceOption option) =>
        spec.Labels?.GetValueOrDefault(option.Label) is { } text
            ? OptionTypes.SplitItems(text, option.Type.AllowsCommas)
            : null;
}
