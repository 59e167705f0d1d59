using System.Globalization;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Logs;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Traffic;

internal static class RouteLogsCommand
{
    public static CliCommand Build() => new(
        "route logs", "Show the HTTP requests that the gateway and the mesh served on all nodes, oldest first.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet route logs --follow", "swarmnet route logs shop --status 5xx --since 1h --tail all",
            "swarmnet route logs --format json",
        ],
        Usage = ArgumentSyntax.Optional("[SERVICE]"),
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--follow", "Keep streaming new requests", "-f"),
            Flag.Text(
                "--tail", "Past requests to show: up to 10000, or all (default 100; all with --since)", "number", "-n"),
            Flag.Text("--since", "Show requests since this time: 10m, 2026-11-20T17:00:00Z or Unix seconds", "time"),
            Flag.Text("--status", "Show only these status codes or classes: 5xx, or 401,403", "list"),
            Flag.Format("json, or a template like '{{.Status}} {{.Path}}'"),
        ],
    };

    /// <summary>Escapes control and format characters, so that a client cannot control a terminal.</summary>
    private static string Escape(string text) =>
        text.Any(IsUnsafe) ? string.Concat(text.Select(c => IsUnsafe(c) ? $"\\u{(int)c:x4}" : $"{c}")) : text;

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var since = cli.Time("--since");
        var tail = cli.Read("--tail", cli.Text("--tail") ?? (since is null ? "100" : LogView.All), LogView.ParseTail);
        var query = new AccessLogQuery(
            cli.Arguments is [var service] ? service : null, cli.IsOn("--follow"), tail, since, cli.Text("--status"));
        await foreach (var document in cli.Api.StreamAccessLogAsync(query, ct))
        {
            Print(cli, document);
            if (query.Follow)
                await cli.Out.FlushAsync(ct);
        }
    }

    private static void Print(Invocation cli, ApiDocument<AccessLogLineDto> document)
    {
        var (line, format) = (document.Read(), cli.Text("--format"));
        if (line.Warning is { } warning)
            cli.Error.WriteLine($"Warning: {Escape(warning)}");
        else if (string.IsNullOrEmpty(format))
            cli.Out.WriteLine(Escape(Text(line)));
        else if (format == "json")
            cli.Out.WriteLine(document.Json.ToJsonString()); // escapes everything but ASCII
        else
        {
            var fields = document.Json.AsObject();
            foreach (var (name, value) in fields.ToArray())
                if (value!.AsValue().TryGetValue<string>(out var text))
                    fields[name] = Escape(text);
            SingleView.Write(cli.Out, fields, document.Schema, format);
        }
    }

    private static string Text(AccessLogLineDto line) => string.Create(
        CultureInfo.InvariantCulture,
        $"{line.Time.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'} {line.Node} {line.Client} {line.Caller} -> "
        + $"{line.Task ?? line.Service ?? "-"} {line.Status} {line.DurationMs:0.#}ms {line.Method} "
        + $"{line.Scheme}://{line.Host}{line.Path}{(line.Attempts > 1 ? $" attempts={line.Attempts}" : "")}"
        + $"{(line.Error is null ? "" : $" error: {line.Error}")}");

    private static bool IsUnsafe(char c) => char.GetUnicodeCategory(c) is UnicodeCategory.Control
        or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
