using Orchestrator.Client.Stacks.Reading;
using static System.StringComparison;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Lists where the files use variables, so that a manager can refuse to empty a deployed value.</summary>
internal static class VariableUses
{
    private static readonly string[] Shared = ["volumes", "networks", "secrets", "configs"];

    /// <param name="stack">after its services are planned</param>
    public static IEnumerable<VariableUseDto> Of(YamlMap file, Stack stack)
    {
        var shared = Shared.SelectMany(section => EntriesOf(file.Find(section)), (section, entry) =>
            (Key: $"{section}.{entry.Key}", entry.Value)).ToLookup(one => one.Key, one => In(one.Value, one.Key));
        return shared.SelectMany(uses => uses.First()).Concat(
            from entry in EntriesOf(file.Find("services"))
            let path = $"services.{entry.Key}"
            let service = entry.Value as YamlMap
            from use in In(service?.Without("build"), path) // its values are not deployed
                .Concat(stack.Project.UnsetInFiles.Where(one => one.Key.StartsWith($"{path}.", Ordinal)))
                .Concat(Shared.SelectMany(section => NamesIn(service?.Find(section))
                    .SelectMany(name => shared[$"{section}.{name}"].SelectMany(uses => uses))))
            select use with { Service = stack.Naming.HostNameOf(stack.Services.OwnerOf(entry.Key) ?? entry.Key) });

        IEnumerable<VariableUseDto> In(YamlValue? value, string key) => value switch
        {
            YamlList when key.Split('.') is [_, _, .., "environment" or "labels"]
                && ShortForms.Pairs(value) is { } map => In(map, key),
            YamlList list => list.Items.SelectMany(item => In(item, key)),
            YamlMap map => map.Entries.SelectMany(entry =>
                entry.Value.IsNull && key.Split('.') is [_, _, .., "environment"]
                    ? Uses(Inherited(entry.Key), entry.Value, $"{key}.{entry.Key}")
                    : In(entry.Value, $"{key}.{entry.Key}")),
            YamlText { Variables: { } used } => Uses(used, value, key),
            _ => [],
        };

        Dictionary<string, bool> Inherited(string name)
        {
            var used = new Dictionary<string, bool>(StringComparer.Ordinal);
            return stack.Project.Variables.Find(name, used) is null ? new() { [name] = false } : used;
        }
    }

    private static IEnumerable<VariableUseDto> Uses(IReadOnlyDictionary<string, bool> used, YamlValue at, string key) =>
        from one in used
        select new VariableUseDto { Key = key, Name = one.Key, IsSet = one.Value, Location = $"{at.Location}" };

    private static ImmutableArray<YamlEntry> EntriesOf(YamlValue? section) => (section as YamlMap)?.Entries ?? [];

    /// <summary>The top-level objects to which a service's section refers.</summary>
    private static IEnumerable<string?> NamesIn(YamlValue? section) => section is YamlList list
        ? list.Items.Select(item => (((item as YamlMap)?.Find("source") ?? item) as YamlText)?.Text.Split(':')[0])
        : EntriesOf(section).Select(entry => entry.Key);
}
