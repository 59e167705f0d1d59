using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Webhooks;

/// <summary>Secret addresses through which a registry or a pipeline gives a service new images.</summary>
internal static class DeployWebhookCommand
{
    private static readonly string[] Shown = ["ID", "Service", "CreatedAt"];

    public static CliCommand Build() => new(
        "service hook", "Make a secret address: whoever posts to it gives the service a new version of its image.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet service hook web", "swarmnet service hook --ls", "swarmnet service hook --rm 4k2j9x",
            "curl -X POST 'ADDRESS?tag=1.2'",
        ],
        Usage = "SERVICE | --ls [SERVICE] | --rm ID [ID...]",
        MaxArguments = CliCommand.Unlimited,
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--ls", "List the hooks of a service, or of all; no address is shown again"),
            Flag.Switch("--rm", "Remove hooks by their ids: their addresses lead nowhere any more"),
            Flag.Format(),
        ],
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var (lists, removes) = (run.IsOn("--ls"), run.IsOn("--rm"));
        if (lists && removes)
            throw CliException.Usage("--ls and --rm exclude each other", InCommand);
        if (removes)
            return run.Arguments.Count > 0
                ? RemoveAsync(run, ct)
                : throw CliException.Usage("which hooks?", InCommand, "Their ids: swarmnet service hook --ls");
        if (run.Arguments.Count > 1 || (run.Arguments.Count == 0 && !lists))
            throw CliException.Usage("one service is needed", InCommand, "swarmnet service hook SERVICE");
        return lists ? ListAsync(run, ct) : CreateAsync(run, ct);
    }

    private const string InCommand = "in \"swarmnet service hook\"";

    private static async Task<int> CreateAsync(Invocation run, CancellationToken ct)
    {
        var service = await NameSearch.ServiceAsync(run, run.Arguments[0], ct);
        var hook = await run.Api.CreateDeployWebhookAsync(service.Id, ct);
        run.Error.WriteLine($"Whoever posts to this address updates {hook.ServiceName}. It is not shown again:");
        await run.Error.FlushAsync(ct);
        run.Out.WriteLine(hook.Address + hook.Path);
        if (hook.Address is null)
            run.Error.WriteLine("This manager takes no calls. Put the address of one before it whose daemon runs with "
                + "--hook-addr IP:PORT.");
        return ExitCode.Ok;
    }

    private static async Task<int> ListAsync(Invocation run, CancellationToken ct)
    {
        var service = run.Arguments.Count > 0 ? (await NameSearch.ServiceAsync(run, run.Arguments[0], ct)).Id : null;
        var hooks = await run.Api.ListDeployWebhooksAsync(service, ct);
        new ListView<ServiceHookDto>(Columns(run.Now), Shown).Write(run.Out, hooks, run.Text("--format"));
        return ExitCode.Ok;
    }

    private static Task<int> RemoveAsync(Invocation run, CancellationToken ct) => BatchRun.EachAsync(run, async id =>
    {
        await run.Api.RemoveDeployWebhookAsync(id, ct);
        run.Out.WriteLine(id);
    });

    private static Column<ServiceHookDto>[] Columns(DateTimeOffset now) =>
    [
        new("ID", "ID", hook => hook.Id),
        new("Service", "SERVICE", hook => hook.ServiceName),
        new("CreatedAt", "CREATED", hook => Ages.Ago(hook.CreatedAt, now)),
    ];
}
