using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class DeployWebhookCommand
{
    private static readonly string[] Shown = ["ID", "Service", "CreatedAt"];

    public static CliCommand Build() => new(
        "service webhook", "Create a deploy webhook: a secret URL that updates the service's image on a POST request.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet service webhook web", "swarmnet service webhook --ls", "swarmnet service webhook --rm 4k2j9x",
            "curl -X POST 'URL?tag=1.2'",
        ],
        Usage = "SERVICE | --ls [SERVICE] | --rm ID [ID...]",
        MaxArguments = CliCommand.Unlimited,
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--ls", "List the deploy webhooks of one or all services, without their URLs"),
            Flag.Switch("--rm", "Remove deploy webhooks by id; their URLs stop working"),
            Flag.Quiet("Only print IDs with --ls"),
            Flag.Text("--format", "Output format of --ls: table, json, or a template like '{{.ID}}'", "format"),
        ],
    };

    private static Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var (lists, removes) = (run.IsOn("--ls"), run.IsOn("--rm"));
        if (lists && removes)
            throw CliException.Usage("--ls and --rm cannot be used together", InCommand);
        if (!lists)
            ListOutput.WarnOfUnusedFlags(run);
        if (removes)
            return run.Arguments.Count > 0
                ? BatchRun.EchoEachAsync(run, id => run.Api.RemoveDeployWebhookAsync(id, ct))
                : throw CliException.Usage(
                    "--rm requires a webhook id", InCommand, "List ids: swarmnet service webhook --ls");
        if (run.Arguments.Count > 1 || (run.Arguments.Count == 0 && !lists))
            throw CliException.Usage("specify exactly one service", InCommand, "swarmnet service webhook SERVICE");
        return lists ? ListAsync(run, ct) : CreateAsync(run, ct);
    }

    private const string InCommand = "in \"swarmnet service webhook\"";

    private static async Task<int> CreateAsync(Invocation run, CancellationToken ct)
    {
        var service = await NameSearch.ServiceAsync(run, run.Arguments[0], ct);
        var hook = await run.Api.CreateDeployWebhookAsync(service.Id, ct);
        run.Error.WriteLine($"Anyone who posts to this URL can update {hook.ServiceName}. It is shown only once:");
        await run.Error.FlushAsync(ct);
        run.Out.WriteLine(hook.Address + hook.Path);
        if (hook.Address is null)
            run.Error.WriteLine("This manager has no webhook listener. Use this path on a manager started with "
                + "--hook-addr IP:PORT.");
        return ExitCode.Ok;
    }

    private static async Task<int> ListAsync(Invocation run, CancellationToken ct)
    {
        var service = run.Arguments.Count > 0 ? (await NameSearch.ServiceAsync(run, run.Arguments[0], ct)).Id : null;
        var hooks = await run.Api.ListDeployWebhooksAsync(service, ct);
        new ListView<ServiceHookDto>(Columns(run.Now), Shown).Write(run, hooks, hook => hook.Id);
        return ExitCode.Ok;
    }

    private static Column<ServiceHookDto>[] Columns(DateTimeOffset now) =>
    [
        new("ID", "ID", hook => hook.Id),
        new("Service", "SERVICE", hook => hook.ServiceName),
        new("CreatedAt", "CREATED", hook => Ages.Ago(hook.CreatedAt, now)),
    ];
}
