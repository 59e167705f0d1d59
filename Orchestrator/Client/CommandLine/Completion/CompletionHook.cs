using Orchestrator.Client.Commands;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.CommandLine.Completion;

/// <summary>The command that completion scripts call. On failure it prints no candidates and no error.</summary>
internal static class CompletionHook
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    public static CliCommand Build() => new(CompletionScripts.Hook, "Print completion candidates.", RunAsync)
    {
        Usage = ArgumentSyntax.AtLeast(0, "-- [WORD...]"), // the separator is not an argument
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        try
        {
            var completer = new Completer(Catalog.Root, kind => NamesAsync(cli, kind, ct))
            {
                HostCommands = cli.Context.HostCommands,
            };
            foreach (var candidate in await completer.CandidatesAsync(cli.Arguments))
                cli.Out.WriteLine(candidate);
        }
        catch (CliException)
        {
            // An incomplete command line is often invalid.
        }
    }

    private static async Task<IReadOnlyList<string>> NamesAsync(Invocation cli, ArgumentKind kind, CancellationToken ct)
    {
        var typed = GlobalOptions.Read(cli.Arguments); // the global flags in the line that is being completed
        foreach (var (word, next) in typed.Args.Zip(typed.Args.Skip(1))) // some may also follow the command
        {
            var parts = word.Split('=', 2);
            if (GlobalOptions.MayFollowCommand(parts[0]))
                typed = typed.With(parts[0], parts.Length > 1 ? parts[1] : next);
        }
        var address = new AddressSelection(cli.Globals with
        {
            Host = typed.Host ?? cli.Globals.Host, Namespace = typed.Namespace ?? cli.Globals.Namespace,
            Context = typed.Context ?? cli.Globals.Context,
        }, cli.Context) { RenewsLogin = false }.Select();
        using var transport = address.Transport;
        if (address.Ssh is not null) // ssh might ask for a password in the middle of the command line
            return [];
        using var api = new ApiClient(address, cli.Context.Clock) { Timeout = RequestTimeout };
        return [.. await kind.ListNamesAsync(api, ct)];
    }
}
