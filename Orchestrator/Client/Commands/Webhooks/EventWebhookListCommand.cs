using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

internal static class EventWebhookListCommand
{
    private static readonly string[] DefaultColumns = ["Name", "Events", "Url", "State"];

    public static CliCommand Build() => new("webhook ls", "List event webhooks and their delivery status.", RunAsync)
    {
        Examples = ["swarmnet webhook ls", "swarmnet webhook ls --format '{{.Name}} {{.State}}'"],
        Flags = [Flag.Format(), Flag.Quiet()],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var hooks = (await run.Api.ListEventWebhooksAsync(ct))
            .OrderBy(hook => hook.Spec.Name, NaturalOrder.Instance).ToList();
        new ListView<HookDto>(Columns(run.Now), DefaultColumns).Write(run, hooks, hook => hook.Id);
        return ExitCode.Ok;
    }

    private static Column<HookDto>[] Columns(DateTimeOffset now) =>
    [
        new("ID", "ID", hook => hook.Id),
        new("Name", "NAME", hook => hook.Spec.Name ?? ""),
        new("Events", "EVENTS", hook => string.Join(", ", hook.Spec.Events ?? [])),
        new("Filters", "FILTERS", hook => string.Join(", ", hook.Spec.Filters ?? [])),
        new("Url", "URL", hook => hook.Spec.Url ?? ""),
        new("State", "STATE", hook => hook.Problem is { } problem ? $"tries again: {problem}" : "ok"),
        new("CreatedAt", "CREATED", hook => Ages.Ago(hook.CreatedAt, now)),
    ];
}
