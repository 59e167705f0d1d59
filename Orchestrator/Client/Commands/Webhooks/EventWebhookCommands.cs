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
