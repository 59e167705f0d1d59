using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Services;

internal static class ServiceCreate
{
    public static CliCommand Build() =>
        new("service create", "Create a service, and wait until its tasks run.", RunAsync)
    {
        Examples =
        [
            "swarmnet service create --name web --replicas 3 --publish published=8080,target=80,mode=host nginx",
            "swarmnet service create --dry-run --replicas 10 --reserve-memory 2g nginx",
            "swarmnet service create --name ping --limit-memory 64m alpine ping -c 100 10.0.0.1",
        ],
        Usage = ArgumentSyntax.AtLeast(1, "IMAGE [COMMAND] [ARG...]"),
        StopsAtFirstArgument = true,
        Flags =
        [
            .. SpecBuilder.CreateOptions(), .. ConvergenceOptions.Flags().In(FlagSection.Output),
            Flag.Switch("--dry-run", "Show where the tasks would be placed without creating the service; "
                + "exits with code 1 if some do not fit").In(FlagSection.General),
            Flag.Format("table or json, with --dry-run").In(FlagSection.Output),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        ConvergenceOptions.Timeout(cli);
        if (cli.Has("--format") && !cli.IsOn("--dry-run"))
            throw CliException.Usage("--format requires --dry-run");
        var spec = await SpecBuilder.CreateAsync(cli, ct);
        var auth = await ImagePinning.ResolveAsync(cli, spec, oldImage: null, ct);
        auth = await PodImages.PinAsync(cli, spec, PodImages.Of(null), auth, ct);
        if (cli.IsOn("--dry-run"))
            return await DryRun.RunAsync(cli, spec, ct);
        var id = await ServiceUpdateCalls.CreateAsync(cli, spec, auth, ct);
        cli.Out.WriteLine(id);
        var exitCode = await ConvergenceOptions.WatchAsync(cli, id, isRollback: false, ct);
        if (exitCode != ExitCode.Ok)
            return exitCode;
        await AccessRuleWait.ForServiceAsync(cli, id, ct);
        await ServiceUrls.ReportAsync(cli, [spec], id, ct);
        return exitCode;
    }
}
