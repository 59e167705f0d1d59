using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Events;

/// <summary>Streams cluster events. After a disconnect, it resumes from the last event's cursor.</summary>
internal static class EventsCommand
{
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromSeconds(1);

    public static CliCommand Build() => new(
        "events", "Stream cluster events, or show past events.", RunAsync)
    {
        Examples =
        [
            "swarmnet events --since 1h --filter type=task --filter event=failed",
            "swarmnet events --since 48123-0 --format json",
        ],
        Flags =
        [
            Flag.Text("--since", $"Start after an event's cursor, or at a past time: {TimeSyntax.Examples}", "time"),
            Flag.Text("--until", "Stop at this time", "time"),
            Flag.Filter("type, event, service, node, task, network, secret, config, label"),
            Flag.Format("json, or a template like '{{.Type}} {{.Action}} {{.Actor.ID}}'"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var since = cli.Text("--since");
        var follower = new EventFollower(cli)
        {
            Cursor = IsCursor(since) ? since : null,
            Since = IsCursor(since) ? null : cli.Time("--since"),
            Until = cli.Time("--until"),
        };
        var began = cli.Now;
        var first = await follower.OpenAsync(ct);
        follower.Since ??= Numbers.Text(began.ToUnixTimeSeconds());
        await new Poller(cli.Context.Clock, ReconnectDelay).UntilAsync(async () =>
        {
            try
            {
                await using var events = first ?? await follower.OpenAsync(ct);
                first = null;
                await follower.PrintAsync(events, ct);
                if (follower.Until is not null)
                    return true;
            }
            catch (IOException) when (!ct.IsCancellationRequested)
            {
                // The manager has stopped or is restarting.
            }
            await cli.Error.WriteLineAsync($"Lost the connection to {cli.Address}; reconnecting.");
            return false;
        }, ct);
    }

    /// <summary>A cursor looks like <c>48123-0</c>, which matches no time format.</summary>
    private static bool IsCursor(string? text) =>
        text?.Split('-') is [{ Length: > 0 } index, { Length: > 0 } number] && (index + number).All(char.IsAsciiDigit);

    private sealed class EventFollower(Invocation cli)
    {
        private readonly string? _format = cli.Text("--format");
        private readonly string? _filters = FilterSyntax.ToJson(cli.Filters());

        /// <summary>The cursor of the last printed event.</summary>
        public string? Cursor { get; set; }

        /// <summary>Unix seconds; ignored once there is a cursor.</summary>
        public string? Since { get; set; }

        public string? Until { get; init; }

        public Task<Stream> OpenAsync(CancellationToken ct) =>
            cli.Api.StreamEventsAsync(Cursor, Since, Until, _filters, ct);

        public async Task PrintAsync(Stream events, CancellationToken ct)
        {
            using var lines = new StreamReader(events);
            while (await lines.ReadLineAsync(ct) is { } line)
            {
                var document = EventClient.Parse(line);
                var evt = document.Read();
                var isGap = evt is { Type: "daemon", Action: "history" };
                if (isGap)
                    cli.Warn([evt.Actor.Attributes.GetValueOrDefault("message", "events are missing")]);
                if (isGap && (string.IsNullOrEmpty(_format) || _filters is not null))
                    continue; // the daemon reports a gap even if the filters exclude its event
                if (string.IsNullOrEmpty(_format))
                    cli.Out.WriteLine(TerminalText.EscapeLine(Text(evt)));
                else if (_format == "json")
                    cli.Out.WriteLine(line);
                else
                    SingleView.Write(cli.Out, document.Json, document.Schema, _format);
                await cli.Out.FlushAsync(ct);
                Cursor = evt.Place ?? Cursor;
            }
        }

        /// <summary><c>2026-11-20T17:00:00Z service update web (replicas.new=3, replicas.old=2)</c></summary>
        private static string Text(EventDto evt)
        {
            var name = evt.Actor.Attributes.GetValueOrDefault("name", evt.Actor.Id);
            var details = evt.Actor.Attributes.Where(attribute => attribute.Key != "name")
                .Select(attribute => $"{attribute.Key}={attribute.Value}");
            var time = DateTimeOffset.FromUnixTimeSeconds(evt.Time);
            var text = $"{time:yyyy-MM-dd'T'HH:mm:ss'Z'} {evt.Type} {evt.Action} {name}";
            return details.Any() ? $"{text} ({string.Join(", ", details)})" : text;
        }
    }
}
