using System.CommandLine;
using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.CommandLine.Completion;

/// <param name="list">lists the existing objects of a kind, where the line's global flags point</param>
internal sealed class Completer(CommandEntry root, Func<GlobalOptions, ArgumentKind, Task<IReadOnlyList<string>>> list)
{
    /// <summary>Commands such as <c>daemon</c>, which the executable adds to those of the CLI client.</summary>
    public IEnumerable<Command> HostCommands { get; init; } = [];

    /// <param name="words">the words after the program's name; the last one is incomplete and may be empty</param>
    public async Task<IReadOnlyList<string>> CandidatesAsync(IReadOnlyList<string> words)
    {
        var typed = words.Count == 0 ? "" : words[^1];
        var all = await CandidatesAsync(words.SkipLast(1).ToList(), typed);
        return all.Where(candidate => candidate.StartsWith(typed, StringComparison.Ordinal))
            .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).ToList();
    }

    private async Task<IReadOnlyList<string>> CandidatesAsync(List<string> before, string typed)
    {
        var isAfterNamespaceFlag = before is [.., "--namespace" or "-n"];
        var globals = GlobalOptions.Read(isAfterNamespaceFlag ? before[..^1] : before);
        var found = CommandFinder.Find(root, globals.Args);
        if (found.Entry.Build is not { } build)
        {
            if (isAfterNamespaceFlag && globals.Args.Count == 0)
                return await list(globals, AccessClient.NamespaceKind);
            return found.Args.Count > 0 ? HostCandidates(found, typed) : GroupCandidates(found, typed);
        }
        var command = build();
        var (options, arguments) = WithFlagsAfterCommand(globals, command, found.Args);
        var option = OptionAwaitingValue(command, before);
        if (isAfterNamespaceFlag && option is null or { Name: "--namespace" })
            return await NamesAsync(AccessClient.NamespaceKind);
        if (option is not null)
            return option.Name switch
            {
                "--network" or "--network-add" or "--network-rm" => await NamesAsync(NetworkClient.Kind),
                "--network-from" or "--volumes-from" => await NamesAsync(ServiceClient.Kind),
                "--secret" or "--secret-add" or "--secret-rm" => await NamesAsync(SecretOrConfigClient.Secret),
                "--config" or "--config-add" or "--config-rm" => await NamesAsync(SecretOrConfigClient.Config),
                _ => ValuesOf(option.Name),
            };
        return typed.StartsWith('-')
            ? [.. command.Options.Select(known => known.Name), "--namespace", "--help"]
            : await ArgumentsAsync(command, arguments, NamesAsync);

        Task<IReadOnlyList<string>> NamesAsync(ArgumentKind kind) => list(options, kind);
    }

    /// <summary>A flag of the command takes precedence, such as <c>-n</c> for the number of log lines.</summary>
    /// <returns>the global flags, and the number of the other words</returns>
    private static (GlobalOptions Options, int Others) WithFlagsAfterCommand(
        GlobalOptions options, CliCommand command, IReadOnlyList<string> words)
    {
        var others = 0;
        for (var i = 0; i < words.Count; i++)
        {
            var parts = words[i].Split('=', 2);
            var isGlobal = GlobalOptions.MayFollowCommand(parts[0])
                && !command.Options.Any(own => own.Name == parts[0] || own.Aliases.Contains(parts[0]));
            if (isGlobal && (parts.Length > 1 || i + 1 < words.Count))
                options = options.With(parts[0], parts.Length > 1 ? parts[1] : words[++i]);
            else
                others++;
        }
        return (options, others);
    }

    private string[] GroupCandidates(FoundCommand found, string typed)
    {
        var isTopLevel = found.Depth == 0;
        if (isTopLevel && typed.StartsWith('-'))
            return GlobalOptions.Names;
        var subcommands = found.Entry.Children.Where(child => !child.Hidden).Select(child => child.Name);
        return isTopLevel ? [.. subcommands, .. HostCommands.Select(host => host.Name)] : [.. subcommands];
    }

    private string[] HostCandidates(FoundCommand found, string typed)
    {
        if (found.Depth > 0 || HostCommands.FirstOrDefault(host => host.Name == found.Args[0]) is not { } command)
            return [];
        foreach (var word in found.Args.Skip(1))
            command = command.Subcommands.FirstOrDefault(sub => sub.Name == word) ?? command;
        return typed.StartsWith('-')
            ? [.. command.Options.Where(option => !option.Hidden).Select(option => option.Name), "--help"]
            : [.. command.Subcommands.Select(sub => sub.Name)];
    }

    private static Option? OptionAwaitingValue(CliCommand command, List<string> before) =>
        before.Count == 0 || before[^1].Contains('=', StringComparison.Ordinal) ? null
            : command.Options.FirstOrDefault(option =>
                option.ValueType != typeof(bool) && (option.Name == before[^1] || option.Aliases.Contains(before[^1])));

    private static string[] ValuesOf(string flag) => flag switch
    {
        "--availability" => ["active", "pause", "drain"],
        "--role" => ["worker", "manager"],
        "--mode" => ModeNames.All,
        "--restart-condition" => ["none", "on-failure", "any"],
        "--update-order" or "--rollback-order" => ["stop-first", "start-first"],
        "--update-failure-action" => ["pause", "continue", "rollback"],
        "--rollback-failure-action" => ["pause", "continue"],
        "--endpoint-mode" => ["vip", "dnsrr"],
        "--format" => ["table", "json"],
        "--template-driver" => ["golang"],
        ImageFlags.Resolve => [ImageFlags.Always, ImageFlags.Changed, ImageFlags.Never],
        _ => OptionFlags.ChoicesOf(flag),
    };

    private static async Task<IReadOnlyList<string>> ArgumentsAsync(
        CliCommand command, int before, Func<ArgumentKind, Task<IReadOnlyList<string>>> names) =>
        command.Completes switch
    {
        null => command.Choices,
        _ when command.Usage.Max == 1 && before > 0 && command.Options.Count == 0 => [],
        // The argument after the name is a file.
        { Name: "secret" or "config" } when command.Usage.Max == 2 && before > 0 => [],
        _ when command.Path == "service scale" =>
            (await names(ServiceClient.Kind)).Select(name => name + "=").ToList(),
        var kind => await names(kind),
    };
}
