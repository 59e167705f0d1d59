using System.CommandLine;

namespace Orchestrator.Client.CommandLine;

/// <summary>Creates flags. Values stay text until read, so that errors can name the flag and its format.</summary>
internal static class Flag
{
    /// <param name="name">with its dashes</param>
    /// <param name="value">the value's placeholder in help</param>
    public static Option<string> Text(string name, string description, string value = "string", string? alias = null) =>
        FlagSections.CreateOption<string>(name, alias, description, value);

    /// <summary>A repeatable flag.</summary>
    public static Option<string[]> List(string name, string description, string value = "list", string? alias = null) =>
        FlagSections.CreateOption<string[]>(name, alias, description, value);

    public static Option<bool> Switch(string name, string description, string? alias = null) =>
        FlagSections.CreateOption<bool>(name, alias, description, value: null);

    public static Option<string> Format(
        string lists = "table, json, or a template like '{{.Name}}'", string? alias = null) =>
        Text("--format", "Output format: " + lists, "format", alias);

    public static Option<string[]> Filter(string keys) =>
        List("--filter", $"Filter by key=value. Keys: {keys}", "filter", "-f");

    public static Option<bool> Quiet(string description = "Only print IDs") => Switch("--quiet", description, "-q");

    public static Option<bool> NoTrunc() => Switch("--no-trunc", "Do not truncate output");

    public static Option<bool> NoResolve() => Switch("--no-resolve", "Print IDs instead of names");
}
