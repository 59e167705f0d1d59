using System.Text.RegularExpressions;
using Orchestrator.Client.Commands;

namespace Orchestrator.Client.CommandLine;

/// <summary>Adds the user's global flags to the commands that a message suggests, so that they act on the same objects.
/// This is idempotent, because a suggested command that already starts with a flag is not changed.</summary>
/// <param name="Flags">the flags that select the daemon; empty, or with a leading space</param>
/// <param name="TargetsHost">whether a suggested init, join or leave is meant for the selected host</param>
internal readonly partial record struct CommandHints(string Flags, bool TargetsHost)
{
    private const string Program = "swarmnet";

    /// <summary>The namespace to add to commands for namespaced objects that select none; null adds nothing.</summary>
    public string? Namespace { get; init; }

    public bool IsEmpty => Flags.Length == 0 && Namespace is null;

    public string Apply(string text) => IsEmpty || !text.Contains(Program, StringComparison.Ordinal)
        ? text
        : Suggestion().Replace(text, AddFlags);

    /// <summary>For a usage error, only the fix changes, because the other parts quote the typed command.</summary>
    public CliException Apply(CliException error) => IsEmpty ? error : new(
        error.ExitCode, error.ExitCode == ExitCode.Usage ? error.Message : Apply(error.Message),
        error.ExitCode == ExitCode.Usage || error.Where is null ? error.Where : Apply(error.Where),
        error.Fix is null ? null : Apply(error.Fix));

    private string AddFlags(Match match)
    {
        var rest = match.Value[Program.Length..];
        var words = rest.Split([' ', '.', ',', ')', '\'', '"'], StringSplitOptions.RemoveEmptyEntries);
        var found = CommandFinder.Find(Catalog.Root, words);
        var isForOtherHost = found.Args is ["on" or "there", ..] // as in "run swarmnet doctor on that node"
            || (words[0].StartsWith("join-token", StringComparison.Ordinal)
                && rest.Contains(" on a manager", StringComparison.Ordinal));
        if (found.Entry.Build is null || !UsesDaemon(words[0]) || isForOtherHost || words.Contains("--help"))
            return match.Value;
        var needsNamespace = Namespace is not null && IsNamespaced(words[0])
            && !words.Any(word => word is "--namespace" or "-n" or "-A" or "--ingress");
        return $"{Program}{Flags}{(needsNamespace ? $" --namespace {Namespace}" : "")}{rest}";
    }

    private bool UsesDaemon(string command) => command switch
    {
        "context" or "login" or "logout" or "completion" => false,
        "init" or "join" or "leave" => TargetsHost,
        _ => true,
    };

    private static bool IsNamespaced(string command) => NamespacedLists.Contains($"{command} ls")
        || command is "apply" or "audit" or "can-i" or "cp" or "delete" or "events" or "exec" or "explain" or "get"
            or "logs" or "port-forward" or "rebalance" or "rollout" or "top" or "whoami";

    /// <summary>Matches a suggested command up to the next command, semicolon or line end.</summary>
    [GeneratedRegex("""
        (?<![\w/.-]|\bin\s")  # not in a path, a longer word or a quote of the typed command
        (?<!(?:\b(?:[Aa]n?|[Tt]he|[Ii]ts|[Tt]his|no|older|newer|whose)|'s)\s)  # not a noun: "its swarmnet version"
        (?<!\bon\san?\s\w+:\s)  # not for another host: "on a manager: swarmnet node ls"
        swarmnet\s(?=[a-z])(?:(?!swarmnet\s)[^;\n])*
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Suggestion();
}
