using System.CommandLine;
using Orchestrator.Client.CommandLine.Completion;
using Orchestrator.Client.Commands;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.CommandLine;

/// <summary>The command line: finds the command, runs it, and turns its outcome into an exit code.</summary>
public static class CliApplication
{
    private static readonly TimeSpan GraceAfterInterrupt = TimeSpan.FromSeconds(2);

    /// <summary>Runs in the real process.</summary>
    /// <param name="executableCommands">added by the executable, such as <c>daemon</c>; enumerated on demand</param>
    /// <returns>one of <see cref="ExitCode"/>, or the exit code of a command that the executable added</returns>
    public static async Task<int> RunAsync(
        string[] args, IEnumerable<Command> executableCommands, Func<Task<IReadOnlyList<FindingDto>>> checkHost,
        CancellationToken ct)
    {
        var context = CliContext.OfProcess() with { CheckHost = checkHost };
        var exitCode = await RunAsync(args, executableCommands, context, ct);
        await context.Out.FlushAsync(CancellationToken.None);
        return exitCode;
    }

    public static async Task<int> RunAsync(
        string[] args, IEnumerable<Command> executableCommands, CliContext context, CancellationToken ct)
    {
        context = context with
        {
            Out = new EscapingWriter(context.Out, context.OutIsTerminal),
            Error = new EscapingWriter(context.Error, context.ErrorIsTerminal),
            HostCommands = executableCommands,
        };
        try
        {
            return await DispatchAsync(args, context, ct);
        }
        catch (CliException e)
        {
            await context.Out.FlushAsync(CancellationToken.None);
            e.WriteTo(context.Error);
            return e.ExitCode;
        }
        catch (OperationCanceledException)
        {
            return ExitCode.Interrupted;
        }
    }

    private static Task<int> DispatchAsync(string[] args, CliContext context, CancellationToken ct)
    {
        var options = GlobalOptions.Read(args);
        var words = options.Version ? ["version", .. options.Args] : options.Args;
        var found = CommandFinder.Find(Catalog.Root, words);
        if (found is { Entry.Build: null, Args: ["help", _, ..] }) // "service help ls" means "service ls --help"
        {
            options = options with { Help = true };
            found = CommandFinder.Find(Catalog.Root, [.. words.Take(found.Depth), .. found.Args.Skip(1)]);
        }
        if (found.Entry.Build is { } build)
            return RunCommandAsync(build(), found, options, context, ct);
        if (found.Depth == 0 && found.Args.Count > 0
            && context.HostCommands.FirstOrDefault(added => added.Name == found.Args[0]) is { } command)
            return RunExecutableCommandAsync(command, found.Args.Skip(1).ToList(), options.Help, context, ct);
        return Task.FromResult(CommandFinder.ShowGroup(found, context));
    }

    private static Task<int> RunCommandAsync(
        CliCommand command, FoundCommand found, GlobalOptions options, CliContext context, CancellationToken ct)
    {
        var words = options.Help ? ["--help"] : found.Args;
        var normalized = new ArgumentNormalizer(command, command.Path, command.StopsAtFirstArgument)
        {
            Globals = options,
        }.Read(words);
        options = normalized.Globals!;
        if (normalized.HelpRequested)
            return Task.FromResult(HelpWriter.WriteCommand(context.Out, command, found.Path, found.Aliases));
        CheckArgumentCount(command, normalized.Arguments.Count);
        command.SetAction((parsed, token) => RunInContextsAsync(command, parsed, options, context, token));
        var parsing = command.ForwardsSignals ? context with { HandleSignals = false } : context;
        return InvokeAsync(command, command.Path, normalized, parsing, ct);
    }

    /// <summary>Runs once per selected Docker-style <c>--context</c> (not <see cref="CliContext"/>).</summary>
    private static Task<int> RunInContextsAsync(
        CliCommand command, ParseResult parsed, GlobalOptions options, CliContext context, CancellationToken ct)
    {
        var words = command.Path.Split(' ');
        if (words[0] == "context" && (options.Host ?? options.Namespace) is not null)
            throw CliException.Usage(
                $"the global --host and --namespace do not apply to \"swarmnet {command.Path}\"", null,
                $"See: swarmnet {command.Path} --help");
        var worksWithoutDaemon = words is ["context", _]
                or ["completion" or "manual" or "login" or "logout" or CompletionScripts.Hook]
            || (words is ["stack", "config"] && parsed.GetValue<string[]>(CliCommand.ArgumentsName) is null or []);
        if (worksWithoutDaemon && context.FixedAddress is null)
            return RunOnceAsync(options, context, needsDaemon: false);
        var names = new AddressSelection(options, context).ContextName().Split(',');
        if (names.Length == 1)
            return RunOnceAsync(options, context, needsDaemon: true);
        if (!MultiContextRun.Supports(command.Path))
            throw CliException.Usage(
                $"\"swarmnet {command.Path}\" cannot run in several contexts", null, "Choose one with --context NAME.");
        return MultiContextRun.RunAsync(
            names, options, context, (globals, runContext) => RunOnceAsync(globals, runContext, needsDaemon: true));

        async Task<int> RunOnceAsync(GlobalOptions globals, CliContext runContext, bool needsDaemon)
        {
            using var invocation = new Invocation(command, parsed, runContext, globals);
            if (needsDaemon && invocation.Address.FirstOfSeveral is { } first && invocation.ActsOnOneHost)
                throw CliException.Usage(
                    $"\"swarmnet {command.Path}\" acts on one host, but several managers are selected", null,
                    $"Use --context default for this host, or name a manager: --context NAME --host {first}");
            try
            {
                return NamespacedLists.Contains(command.Path) && invocation.IsOn(NamespacedLists.FlagName)
                    ? await NamespacedLists.RunAsync(command, invocation, ct)
                    : await command.Run(invocation, ct);
            }
            catch (DryRunException e)
            {
                return PlannedChange.Write(invocation, e.Plan);
            }
            catch (CliException e)
            {
                var hinted = await NameSearch.WithStackHintAsync(invocation, invocation.Arguments, e, ct);
                throw invocation.Hints.Apply(hinted);
            }
        }
    }

    private static Task<int> RunExecutableCommandAsync(
        Command command, List<string> words, bool help, CliContext context, CancellationToken ct)
    {
        var path = command.Name;
        while (words.Count > 0 && command.Subcommands.FirstOrDefault(sub => sub.Name == words[0]) is { } next)
        {
            command = next;
            path = $"{path} {next.Name}";
            words = words.Skip(1).ToList();
        }
        if (command.Subcommands.Count > 0 && words is [var typed, ..] && !typed.StartsWith('-'))
            throw CliException.Usage($"unknown command: swarmnet {path} {typed}", null, $"See: swarmnet {path} --help");
        var normalized =
            new ArgumentNormalizer(command, path, stopAtFirstArgument: false).Read(help ? ["--help"] : words);
        return normalized.HelpRequested
            ? Task.FromResult(HelpWriter.WriteCommand(context.Out, command, path, aliases: []))
            : InvokeAsync(command, path, normalized, context with { HandleSignals = false }, ct);
    }

    private static Task<int> InvokeAsync(
        Command command, string path, ArgumentNormalizer normalized, CliContext context, CancellationToken ct)
    {
        var parsed = command.Parse(normalized.Tokens, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0)
            throw CliException.Usage(
                parsed.Errors[0].Message, $"in \"swarmnet {path}\"", $"See: swarmnet {path} --help");
        var configuration = new InvocationConfiguration
        {
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = context.HandleSignals ? GraceAfterInterrupt : null,
            Output = context.Out,
            Error = context.Error,
        };
        return parsed.InvokeAsync(configuration, ct);
    }

    private static void CheckArgumentCount(CliCommand command, int count)
    {
        if (count >= command.Usage.Min && count <= command.Usage.Max)
            return;
        var expected = (command.Usage.Min, command.Usage.Max) switch
        {
            (_, 0) => "takes no arguments",
            var (min, max) when min == max => $"takes exactly {min} argument{(min == 1 ? "" : "s")}",
            var (min, _) when count < min => $"needs at least {min} argument{(min == 1 ? "" : "s")}",
            var (_, max) => $"takes at most {max} argument{(max == 1 ? "" : "s")}",
        };
        throw CliException.Usage(
            $"\"swarmnet {command.Path}\" {expected}, not {count}",
            $"Usage: swarmnet {command.Path} [OPTIONS] {command.Usage.Text}".TrimEnd(),
            command.Examples.Count > 0 ? $"Example: {command.Examples[0]}" : null);
    }
}
