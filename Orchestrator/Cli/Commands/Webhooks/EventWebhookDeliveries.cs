using System.Globalization;
using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Webhooks;

/// <summary>What became of events on their way to a hook's address, and sending them once more.</summary>
internal static class EventWebhookDeliveries
{
    public static CliCommand Build() => new(
        "hook deliveries", "Show what became of the last events that a hook was to tell.", ShowAsync)
    {
        Examples = ["swarmnet hook deliveries alarm"],
        Usage = "HOOK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = EventWebhookClient.Kind,
        Flags = [Flag.Format("table or json")],
    };

    public static CliCommand BuildRedeliver() => new(
        "hook redeliver", "Send an event of the last 24 hours once more, or all from one on.", RedeliverAsync)
    {
        Examples = ["swarmnet hook redeliver alarm 41-0", "swarmnet hook redeliver --from 41-0 alarm"],
        Usage = "HOOK [PLACE]",
        MinArguments = 1,
        MaxArguments = 2,
        Completes = EventWebhookClient.Kind,
        Flags = [Flag.Text("--from", "Send the event of this place and all behind it", "place")],
    };

    private static async Task<int> ShowAsync(Invocation run, CancellationToken ct)
    {
        var isJson = run.Choice("--format", "table", "json") == "json";
        var all = await NameSearch.WithHintAsync(
            run, EventWebhookClient.Kind, run.Arguments[0], run.Api.ListDeliveriesAsync, ct);
        if (isJson)
            run.Out.WriteLine(JsonText.Indented(EventWebhookClient.ToJson(all)));
        else
            Write(run, all);
        return ExitCode.Ok;
    }

    private static void Write(Invocation run, IReadOnlyList<HookDeliveryDto> all)
    {
        var table = new TextTable();
        table.Add("PLACE", "EVENT", "OBJECT", "STATE", "TRIES", "LAST TRY", "ANSWER");
        foreach (var one in all)
            table.Add(
                one.Place, one.Event, one.Subject, StateOf(one, run.Now),
                one.Tries.ToString(CultureInfo.InvariantCulture), Ages.Ago(one.LastTry, run.Now), AnswerOf(one));
        table.WriteTo(run.Out);
    }

    private static string StateOf(HookDeliveryDto one, DateTimeOffset now) => one.NextTry is { } next
        ? $"{one.State}, again in {Ages.Describe(next - now).ToLowerInvariant()}"
        : one.State;

    private static string AnswerOf(HookDeliveryDto one) => string.Join(": ", new[]
    {
        one.Status?.ToString(CultureInfo.InvariantCulture), one.Error,
    }.OfType<string>());

    private static async Task<int> RedeliverAsync(Invocation run, CancellationToken ct)
    {
        var (name, from) = (run.Arguments[0], run.Text("--from"));
        var place = run.Arguments.Count > 1 ? run.Arguments[1] : null;
        if (place is null == from is null)
            throw CliException.Usage(
                "which events are to be sent?", "in \"swarmnet hook redeliver\"",
                $"One: swarmnet hook redeliver {name} PLACE. All from one on: --from PLACE. Places are shown by "
                + $"swarmnet hook deliveries {name}.");
        await NameSearch.WithHintAsync(run, EventWebhookClient.Kind, name, (id, token) =>
            run.Api.RedeliverEventsAsync(id, place, from, token), ct);
        run.Out.WriteLine(name);
        return ExitCode.Ok;
    }
}
