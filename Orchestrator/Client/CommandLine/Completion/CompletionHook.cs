using Orchestrator.Client.Commands;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.CommandLine.Completion;

/// <summary>The command that completion scripts call. On failure it prints no candidates and no error.</summary>
internal static class CompletionHook
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Includes the login.</summary>
    private static readonly TimeSpan SshTimeout = TimeSpan.FromSeconds(4);

    public static CliCommand Build() => new(CompletionScripts.Hook, "Print completion candidates.", RunAsync)
    {
        Usage = ArgumentSyntax.AtLeast(0, "-- [WORD...]"), // the separator is not an argument
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        try
        {
            var completer = new Completer(Catalog.Root, (typed, kind) => NamesAsync(cli, typed, kind, ct))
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

    private static async Task<IReadOnlyList<string>> NamesAsync(
        Invocation cli, GlobalOptions typed, ArgumentKind kind, CancellationToken ct)
    {
        // A prompt or a warning would appear in the middle of the command line.
        var silent = cli.Context with
        {
            Error = TextWriter.Null,
            ReadSecret = _ => null,
            StartSsh = arguments => cli.Context.StartSsh([SshAddress.NoPrompts, .. arguments]),
        };
        var address = new AddressSelection(cli.Globals with
        {
            Host = typed.Host ?? cli.Globals.Host, Namespace = typed.Namespace ?? cli.Globals.Namespace,
            Context = typed.Context ?? cli.Globals.Context,
        }, silent) { UpdatesContext = false }.Select();
        using var transport = address.Transport;
        var timeout = address.Ssh is null ? RequestTimeout : SshTimeout;
        using var api = new ApiClient(address, cli.Context.Clock) { Timeout = timeout };
        // The request's timeout does not cover the search for a healthy manager.
        using var limit = new CancellationTokenSource(SshTimeout, cli.Context.Clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            return [.. await kind.ListNamesAsync(api, linked.Token)];
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            return [];
        }
    }
}
