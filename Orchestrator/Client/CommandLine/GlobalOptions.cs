using Orchestrator.Client.Transport;

namespace Orchestrator.Client.CommandLine;

/// <param name="Args">the words after the global flags, starting with the command</param>
internal sealed record GlobalOptions(IReadOnlyList<string> Args)
{
    public const string NamespaceVariable = "SWARMNET_NAMESPACE";

    /// <summary>For suggestions and completion.</summary>
    public static readonly string[] Names = ["--host", "--context", "--namespace", "--help", "--version"];

    public string? Host { get; init; }

    /// <summary>One name, or a comma-separated list.</summary>
    public string? Context { get; init; }

    /// <summary>The command also runs in other contexts.</summary>
    public bool IsMultiContext { get; init; }

    public string? Namespace { get; init; }

    public bool Help { get; init; }

    public bool Version { get; init; }

    /// <summary>The flags that a suggested command needs in order to reach the same daemon.</summary>
    public string HintFlags =>
        (Context is null ? "" : $" --context {Quoted(Context)}") + (Host is null ? "" : $" -H {Quoted(Host)}");

    /// <summary>Whether the flag may also follow a command that has no flag of that name.</summary>
    public static bool MayFollowCommand(string name) => name is "--namespace" or "-n" or "--context";

    public static GlobalOptions Read(IReadOnlyList<string> words)
    {
        var options = new GlobalOptions([]);
        var i = 0;
        for (; i < words.Count && words[i].StartsWith('-'); i++)
        {
            options = words[i].Split('=', 2) switch
            {
                ["-h" or "--help"] => options with { Help = true },
                ["-v" or "--version"] => options with { Version = true },
                [var name] when TakesValue(name) && i + 1 < words.Count => options.With(name, words[++i]),
                [not "-H" and var name, var value] when TakesValue(name) => options.With(name, value),
                _ => throw FlagError(words[i]),
            };
        }
        return options with { Args = words.Skip(i).ToList() };
    }

    public GlobalOptions With(string flag, string value) => flag switch
    {
        "--namespace" or "-n" => this with { Namespace = value },
        "--context" => this with { Context = value },
        _ => this with { Host = value },
    };

    private static string Quoted(string word) =>
        word.All(c => char.IsAsciiLetterOrDigit(c) || "_@%+=:,./-".Contains(c, StringComparison.Ordinal))
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private static bool TakesValue(string name) => name is "-H" or "--host" || MayFollowCommand(name);

    private static CliException FlagError(string word) => TakesValue(word)
        ? CliException.Usage(
            $"the flag {word} needs a value",
            null,
            $"Write it like {(MayFollowCommand(word) ? $"{word} NAME" : $"-H {ApiAddress.Default}")}")
        : CliException.Usage(
            $"unknown flag: {word}",
            "before the command",
            Suggestions.DidYouMean(word, Names) ?? "See: swarmnet --help");

    /// <summary>Validates a name that becomes part of API paths, where ".." would select the default one.</summary>
    public static string CheckNamespace(string name, string where) =>
        name.Length > 0 && name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-')
            ? name
            : throw CliException.Usage(
                $"\"{name}\" is not a valid namespace: use lower-case letters, digits and hyphens", where);
}
