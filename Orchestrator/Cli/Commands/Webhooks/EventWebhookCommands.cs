using System.Text.Json;
using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Webhooks;

/// <summary>Shows and removes hooks for events.</summary>
internal static class EventWebhookCommands
{
    private const string Collection = "hooks";

    public static CliCommand BuildInspect() => new(
        "hook inspect", "Show everything about hooks but their secrets.", (run, ct) => InspectRun.ShowAsync(
            run,
            name => NameSearch.WithHintAsync(run, Collection, name, path => run.Api.GetJsonAsync(path, ct), ct),
            TemplateSchema.Of(WireJson.Default.HookDto),
            json => Write(run, json.Deserialize(WireJson.Default.HookDto)!)))
    {
        Examples = ["swarmnet hook inspect --pretty alarm"],
        Names = ArgumentKind.Hook,
        Flags = InspectRun.Flags("{{.Spec.Url}}"),
    };

    public static CliCommand BuildRemove() => new("hook rm", "Remove hooks: nothing more is sent.", (run, ct) =>
        BatchRun.EachAsync(run, async name =>
        {
            await NameSearch.WithHintAsync(run, Collection, name, path => run.Api.DeleteAsync(path, ct), ct);
            run.Out.WriteLine(name);
        }))
    {
        Examples = ["swarmnet hook rm alarm"],
        Names = ArgumentKind.Hook,
    };

    private static void Write(Invocation run, HookDto hook)
    {
        var text = new PrettyText(run.Out);
        text.Line("ID", hook.Id);
        text.Line("Name", hook.Spec.Name);
        text.Line("URL", hook.Spec.Url);
        text.List("Events", hook.Spec.Events);
        text.List("Filters", hook.Spec.Filters);
        text.Line("Local addresses", hook.Spec.AllowLocal == true ? "allowed" : "refused");
        text.Line("Created", Ages.Ago(hook.CreatedAt, run.Now));
        text.Line("Told up to event", hook.Done);
        text.Line("Problem", hook.Problem);
    }
}
