using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class EventWebhookCommands
{
    public static CliCommand BuildInspect() => new(
        "webhook inspect", "Show the details of event webhooks, without their secrets.",
        (run, ct) => InspectRun.ShowAsync(
            run,
            name => NameSearch.WithHintAsync(run, EventWebhookClient.Kind, name, run.Api.InspectEventWebhookAsync, ct),
            hook => Write(run, hook)))
    {
        Examples = ["swarmnet webhook inspect --pretty alarm"],
        Names = EventWebhookClient.Kind,
        Flags = InspectRun.Flags("{{.Spec.Url}}"),
    };

    public static CliCommand BuildRemove() => new("webhook rm", "Remove event webhooks.", (run, ct) =>
        BatchRun.EchoEachAsync(run, name =>
            NameSearch.WithHintAsync(run, EventWebhookClient.Kind, name, run.Api.RemoveEventWebhookAsync, ct)))
    {
        Examples = ["swarmnet webhook rm alarm"],
        Names = EventWebhookClient.Kind,
    };

    private static void Write(Invocation run, HookDto hook)
    {
        var text = new PrettyText(run.Out);
        text.Line("ID", hook.Id);
        text.Line("Name", hook.Spec.Name);
        text.Line("URL", hook.Spec.Url);
        text.Line("Payload", hook.Spec.Payload);
        text.Line("NATS subject", hook.Spec.Nats?.Subject);
        text.Line("NATS authentication", hook.Spec.Nats?.Authentication);
        text.List("Events", hook.Spec.Events);
        text.List("Filters", hook.Spec.Filters);
        text.Line("Local addresses", hook.Spec.AllowLocal == true ? "allowed" : "refused");
        text.Line("Created", Ages.Ago(hook.CreatedAt, run.Now));
        text.Line("Delivered up to", hook.Done);
        text.Line("Problem", hook.Problem);
    }
}
