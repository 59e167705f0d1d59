using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Webhooks;

/// <summary>Lists and repeats deliveries. A delivery is the sending of one event to a webhook, with retries.</summary>
/// <remarks>The API and the table have released names for the usual terms: "place" is the event's cursor, a "try" is
/// an attempt, and the "answer" is the receiver's HTTP response.</remarks>
internal static class EventWebhookDeliveries
{
    public static CliCommand Build() => new(
        "webhook deliveries", "Show the delivery status of a webhook's recent events.", ShowAsync)
    {
        Examples = ["swarmnet webhook deliveries alarm"],
        NameArgument = EventWebhookClient.Kind,
        Flags = [Flag.Format("table or json")],
    };

    public static CliCommand BuildRedeliver() => new(
        "webhook redeliver", "Resend one or more events from the last 24 hours.", RedeliverAsync)
    {
        Examples = ["swarmnet webhook redeliver alarm 41-0", "swarmnet webhook redeliver --from 41-0 alarm"],
        Usage = new("WEBHOOK [CURSOR]", Min: 1, Max: 2),
        Completes = EventWebhookClient.Kind,
        Flags = [Flag.Text("--from", "Resend the event at this cursor and all later events", "cursor")],
    };

    private static async Task ShowAsync(Invocation cli, CancellationToken ct) => await ListOutput.TableOrJsonAsync(
        cli,
        () => NameSearch.WithHintAsync(cli, EventWebhookClient.Kind, cli.Arguments[0], cli.Api.ListDeliveriesAsync, ct),
        JsonText.NodeOf, Write);

    private static void Write(Invocation cli, IReadOnlyList<HookDeliveryDto> deliveries)
    {
        var table = new TextTable("PLACE", "EVENT", "OBJECT", "STATE", "TRIES", "LAST TRY", "ANSWER");
        foreach (var item in deliveries)
            table.Add(
                item.Place, item.Event, item.Subject, StateOf(item, cli.Now), Numbers.Text(item.Tries),
                Ages.Ago(item.LastTry, cli.Now), ResponseOf(item));
        table.WriteTo(cli.Out);
    }

    private static string StateOf(HookDeliveryDto item, DateTimeOffset now) => item.NextTry is { } retryAt
        ? $"{item.State}, again in {Ages.Describe(retryAt - now).ToLowerInvariant()}"
        : item.State;

    private static string ResponseOf(HookDeliveryDto item) =>
        string.Join(": ", new[] { item.Status?.ToString(CultureInfo.InvariantCulture), item.Error }.OfType<string>());

    private static async Task RedeliverAsync(Invocation cli, CancellationToken ct)
    {
        var (name, from) = (cli.Arguments[0], cli.Text("--from"));
        var cursor = cli.Arguments.Count > 1 ? cli.Arguments[1] : null;
        if (cursor is null == from is null)
            throw CliException.Usage(
                "specify either CURSOR or --from", "in \"swarmnet webhook redeliver\"",
                $"One event: swarmnet webhook redeliver {name} CURSOR. To include all later events: --from CURSOR.\n"
                + $"Cursors are in the PLACE column of: swarmnet webhook deliveries {name}");
        await NameSearch.WithHintAsync(cli, EventWebhookClient.Kind, name, (id, token) =>
            cli.Api.RedeliverEventsAsync(id, cursor, from, token), ct);
        cli.Out.WriteLine(name);
    }
}
