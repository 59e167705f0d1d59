using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class EventWebhookListCommand
{
    public static CliCommand Build() => new("webhook ls", "List event webhooks and their delivery status.", RunAsync)
    {
        Examples = ["swarmnet webhook ls", "swarmnet webhook ls --format '{{.Name}} {{.State}}'"],
        Flags = [Flag.Format(), Flag.Quiet()],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var webhooks = (await cli.Api.ListEventWebhooksAsync(ct))
            .OrderBy(webhook => webhook.Spec.Name, NaturalOrder.Instance).ToList();
        new ListView<HookDto>(Columns(cli.Now)).Write(cli, webhooks, webhook => webhook.Id);
    }

    private static Column<HookDto>[] Columns(DateTimeOffset now) =>
    [
        new("ID", "ID", webhook => webhook.Id, IsShown: false),
        new("Name", "NAME", webhook => webhook.Spec.Name ?? ""),
        new("Events", "EVENTS", webhook => string.Join(", ", webhook.Spec.Events ?? [])),
        new("Filters", "FILTERS", webhook => string.Join(", ", webhook.Spec.Filters ?? []), IsShown: false),
        new("Url", "URL", webhook => webhook.Spec.Url ?? ""),
        new("State", "STATE", webhook => webhook.Problem is { } problem ? $"tries again: {problem}" : "ok"),
        new("CreatedAt", "CREATED", webhook => Ages.Ago(webhook.CreatedAt, now), IsShown: false),
        new("CreatedTime", webhook => JsonText.Time(webhook.CreatedAt)),
    ];
}
