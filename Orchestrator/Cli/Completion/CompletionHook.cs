using Orchestrator.Cli.Client;
using Orchestrator.Cli.Commands;
using Orchestrator.Cli.Commands.Stacks;
using Orchestrator.Cli.Commands.Volumes;

namespace Orchestrator.Cli.Completion;

/// <summary>Answers a completion script. Whatever goes wrong, the shell sees no candidates rather than an
/// error.</summary>
internal static class CompletionHook
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    public static CliCommand Build() => new(CompletionScripts.Hook, "Answer a completion script.", RunAsync)
    {
        Usage = "-- [WORD...]",
        MaxArguments = CliCommand.Unlimited,
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        try
        {
            var completer = new Completer(Catalog.Root, kind => NamesAsync(run, kind, ct));
            foreach (var candidate in await completer.CandidatesAsync(run.Arguments))
                run.Out.WriteLine(candidate);
        }
        catch (CliException)
        {
            // Half a command line is often a wrong one.
        }
        return ExitCode.Ok;
    }

    private static async Task<IReadOnlyList<string>> NamesAsync(Invocation run, ArgumentKind kind, CancellationToken ct)
    {
        var address = GlobalOptions.Read(run.Arguments).Host is null
            ? run.Address
            : GlobalOptions.Read(run.Arguments).Address(run.Context);
        using var api = new ApiClient(address, run.Context.Clock) { Timeout = Patience };
        if (kind == ArgumentKind.Network)
            return (await api.GetAsync("/networks", wire => wire.IReadOnlyListNetworkDto, ct))
                .Select(network => network.Name).ToList();
        if (kind is ArgumentKind.Secret or ArgumentKind.Config)
            return (await api.GetAsync($"/{kind.Word()}s", wire => wire.IReadOnlyListTaskFileDto, ct))
                .Select(file => file.Spec.Name ?? file.Id).ToList();
        if (kind == ArgumentKind.Hook)
            return (await api.GetAsync("/hooks", wire => wire.IReadOnlyListHookDto, ct))
                .Select(hook => hook.Spec.Name ?? hook.Id).ToList();
        if (kind == ArgumentKind.Volume)
            return (await VolumeCalls.ListAsync(api, null, ct)).Select(volume => volume.Name).ToList();
        if (kind == ArgumentKind.Node)
            return (await api.GetAsync("/nodes", wire => wire.IReadOnlyListNodeDto, ct)).Select(NameSearch.NameOf)
                .ToList();
        var services = await api.GetAsync("/services", wire => wire.IReadOnlyListServiceDto, ct);
        return kind == ArgumentKind.Stack
            ? services.Select(StackNames.Of).OfType<string>().ToList()
            : services.Select(service => service.Spec.Name ?? service.Id).ToList();
    }
}
