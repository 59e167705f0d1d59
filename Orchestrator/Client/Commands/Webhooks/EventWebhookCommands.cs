using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class EventWebhookCommands
{
    public static CliCommand BuildInspect() => new(
        "webhook inspect", "Show the details of event webhooks, without their secrets.",
        (cli, ct) => InspectRun.ShowAsync(
            cli,
            name => NameSearch.WithHintAsync(cli, EventWebhookClient.Kind, name, cli.Api.InspectEventWebhookAsync, ct),
            webhook => Write(cli, webhook)))
    {
        Examples = ["swarmnet webhook inspect --pretty alarm"],
        Names = EventWebhookClient.Kind,
        Flags = InspectRun.Flags("{{.Spec.Url}}"),
    };

    public static CliCommand BuildRemove() => new("webhook rm", "Remove event webhooks.", (cli, ct) =>
        BatchRun.EchoEachAsync(cli, name =>
            NameSearch.WithHintAsync(cli, EventWebhookClient.Kind, name, cli.Api.RemoveEventWebhookAsync, ct)))
    {
        Examples = ["swarmnet webhook rm alarm"],
        Names = EventWebhookClient.Kind,
    };

    public static CliCommand BuildTest() => new(
        "webhook test", "Send a test message to an event webhook, and print the receiver's response.", TestAsync)
    {
        Examples = ["swarmnet webhook test chat"],
        NameArgument = EventWebhookClient.Kind,
    };

    private static async Task TestAsync(Invocation cli, CancellationToken ct)
    {
        var name = cli.Arguments[0];
        var webhook = await NameSearch.WithHintAsync(
            cli, EventWebhookClient.Kind, name, cli.Api.InspectEventWebhookAsync, ct);
        var result = await cli.Api.TestEventWebhookAsync(webhook.Read().Id, ct);
        if (result.Status is { } status)
            cli.Out.WriteLine($"HTTP {Numbers.Text(status)}");
        if (result.Body is { } body)
            cli.Out.WriteLine(SanitizedText.Of(body));
        await cli.Out.FlushAsync(ct);
        if (result.Error is { } error)
            throw new CliException(ExitCode.Failed, $"the message was not delivered: {SanitizedText.Of(error)}");
        cli.Error.WriteLine($"The receiver of {name} accepted the message.");
    }

    private static void Write(Invocation cli, HookDto webhook)
    {
        var text = new PrettyText(cli.Out);
        text.Line("ID", webhook.Id);
        text.Line("Name", webhook.Spec.Name);
        text.Line("URL", webhook.Spec.Url);
        text.Line("Payload", webhook.Spec.Payload);
        text.Line("NATS subject", webhook.Spec.Nats?.Subject);
        text.Line("NATS authentication", webhook.Spec.Nats?.Authentication);
        text.List("Events", webhook.Spec.Events);
        text.List("Filters", webhook.Spec.Filters);
        text.Line("Local addresses", webhook.Spec.AllowLocal == true ? "allowed" : "refused");
        text.Line("Created", Ages.Ago(webhook.CreatedAt, cli.Now));
        text.Line("Delivered up to", webhook.Done);
        text.Line("Problem", webhook.Problem);
    }
}
