using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Classifies the CLI's commands, so that a new command cannot be forgotten.</summary>
internal static partial class CommandCoverage
{
    /// <summary>Commands that change something and are not drawn, by prefix.</summary>
    public static readonly ImmutableDictionary<string, string> Exclusions = new Dictionary<string, string>
    {
        ["swarm"] = "aliases of top-level commands",
        ["daemon"] = "every host runs it",
        ["sample"] = "a program for tasks",
        ["machine"] = "needs hosts with SSH and systemd; the machine tests have them",
        ["plugin"] = "needs a plugin that is installed on the hosts; the plugin tests have one",
        ["import"] = "needs a running Swarm mode cluster; the import tests have one",
        ["identity-provider"] = "needs an OpenID provider; the sign-in tests have one",
        ["context"] = "changes only the client's own files",
        ["login"] = "changes only the client's own files",
        ["logout"] = "changes only the client's own files",
        ["ui"] = "creates a token for a browser; the web UI tests use it",
    }.ToImmutableDictionary();

    private static readonly string[] ReadOnlyWords =
    [
        "ls", "ps", "inspect", "logs", "history", "usage", "recommend", "wait", "diff", "services", "snapshots",
        "deliveries", "status", "doctor", "port-forward", "get", "whoami", "can-i", "audit", "explain", "top", "events",
        "info", "version", "completion",
    ];

    /// <param name="command">such as <c>swarmnet service ps web</c></param>
    public static bool IsReadOnly(string command) => command.Split(' ')[1..].Take(2).Intersect(ReadOnlyWords).Any()
        || command.Split(' ') is [_, "stack", "config", ..] or [_, "certificate", "ca", ..];

    /// <summary>Lists the commands of the binary under test from its help.</summary>
    public static async Task<List<string>> ListAsync(params string[] path)
    {
        var help = (await Programs.RunAsync(Programs.Swarmnet, [.. path, "--help"])).Succeeded();
        var sections = help.Split("\n\n").Where(section => section.Split('\n')[0].EndsWith("ommands:", StringComparison.Ordinal));
        var children = sections.SelectMany(section => ChildPattern().Matches(section)).Select(match => match.Groups[1].Value).Distinct().ToArray();
        List<string> commands = children.Length == 0 ? [string.Join(' ', path)] : [];
        foreach (var child in children)
            commands.AddRange(await ListAsync([.. path, child]));
        return commands;
    }

    [GeneratedRegex("^  ([a-z][a-z-]+)  ", RegexOptions.Multiline)]
    private static partial Regex ChildPattern();
}
