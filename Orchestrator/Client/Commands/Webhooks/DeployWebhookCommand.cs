using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class DeployWebhookCommand
{
    public static CliCommand Build() => new(
        "service webhook", "Create a deploy webhook: a secret URL that updates the service's image on a POST request.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet service webhook web", "swarmnet service webhook --ls", "swarmnet service webhook --rm 4k2j9x",
            "curl -X POST 'URL?tag=1.2'",
        ],
        Usage = ArgumentSyntax.AtLeast(0, "SERVICE | --ls [SERVICE] | --rm ID [ID...]"), // --ls needs none
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--ls", "List the deploy webhooks of one or all services, without their URLs"),
            Flag.Switch("--rm", "Remove deploy webhooks by id; their URLs stop working"),
            Flag.Quiet("Only print IDs with --ls"),
            Flag.Text("--format", "Output format of --ls: table, json, or a template like '{{.ID}}'", "format"),
        ],
    };

    private static Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var (lists, removes) = (cli.IsOn("--ls"), cli.IsOn("--rm"));
        if (lists && removes)
            throw CliException.Usage("--ls and --rm cannot be used together", InCommand);
        if (!lists)
            ListOutput.WarnOfUnusedFlags(cli);
        if (removes)
            return cli.Arguments.Count > 0
                ? BatchRun.EchoEachAsync(cli, id => cli.Api.RemoveDeployWebhookAsync(id, ct))
                : throw CliException.Usage(
                    "--rm requires a webhook id", InCommand, "List ids: swarmnet service webhook --ls");
        if (cli.Arguments.Count > 1 || (cli.Arguments.Count == 0 && !lists))
            throw CliException.Usage("specify exactly one service", InCommand, "swarmnet service webhook SERVICE");
        return lists ? ListAsync(cli, ct) : CreateAsync(cli, ct);
    }

    private const string InCommand = "in \"swarmnet service webhook\"";

    private static async Task<int> CreateAsync(Invocation cli, CancellationToken ct)
    {
        var service = await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct);
        var webhook = await cli.Api.CreateDeployWebhookAsync(service.Id, ct);
        cli.Error.WriteLine($"Anyone who posts to this URL can update {webhook.ServiceName}. It is shown only once:");
        await cli.Error.FlushAsync(ct);
        cli.Out.WriteLine(webhook.Address + webhook.Path);
        if (webhook.Address is null)
            cli.Error.WriteLine("This manager has no webhook listener. Use this path on a manager started with "
                + "--hook-addr IP:PORT.");
        return ExitCode.Ok;
    }

    private static async Task<int> ListAsync(Invocation cli, CancellationToken ct)
    {
        var service = cli.Arguments.Count > 0 ? (await NameSearch.ServiceAsync(cli, cli.Arguments[0], ct)).Id : null;
        var webhooks = await cli.Api.ListDeployWebhooksAsync(service, ct);
        new ListView<ServiceHookDto>(Columns(cli.Now)).Write(cli, webhooks, webhook => webhook.Id);
        return ExitCode.Ok;
    }

    private static Column<ServiceHookDto>[] Columns(DateTimeOffset now) =>
    [
        new("ID", "ID", webhook => webhook.Id),
        new("Service", "SERVICE", webhook => webhook.ServiceName),
        new("CreatedAt", "CREATED", webhook => Ages.Ago(webhook.CreatedAt, now)),
        new("CreatedTime", webhook => JsonText.Time(webhook.CreatedAt)),
    ];
}
