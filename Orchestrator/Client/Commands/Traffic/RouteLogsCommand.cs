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
            "swarmnet route logs --summary --since '2027-01-04 03:00' --until '2027-01-04 04:00'",
            "swarmnet route logs --format json",
        ],
        Usage = ArgumentSyntax.Optional("[SERVICE]"),
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--follow", "Keep streaming new requests", "-f"),
            Flag.Text(
                "--tail", "Past requests to show: up to 10000, or all (default 100; all with --since or --summary)",
                "number", "-n"),
            Flag.Text("--since", $"Show requests since this time: {TimeSyntax.Examples}", "time"),
            Flag.Text("--until", "Show requests up to this time", "time"),
            Flag.Switch("--summary", "Print the requests, 5xx responses, retries and P95 duration of each path"),
            Flag.Text("--status", "Show only these status codes or classes: 5xx, or 401,403", "list"),
            Flag.Format("json, or a template like '{{.Status}} {{.Path}}'"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        foreach (var flag in (string[])["--until", "--summary"])
            if (cli.IsOn("--follow") && cli.IsGiven(flag))
                throw CliException.Usage($"--follow and {flag} cannot be used together", null, "Remove one of them.");
        var (since, isSummary) = (cli.Time("--since"), cli.IsOn("--summary"));
        var tail = cli.Text("--tail") ?? (since is null && !isSummary ? "100" : LogView.All);
        var query = new AccessLogQuery(
            cli.Arguments is [var service] ? service : null, cli.IsOn("--follow"),
            cli.Read("--tail", tail, LogView.ParseTail), since, cli.Time("--until"), cli.Text("--status"));
        if (isSummary)
        {
            Print(cli, await cli.Api.SummarizeAccessLogAsync(query, ct));
            return;
        }
        await foreach (var document in cli.Api.StreamAccessLogAsync(query, ct))
        {
            Print(cli, document);
            if (query.Follow)
                await cli.Out.FlushAsync(ct);
        }
    }

    private static void Print(Invocation cli, ApiDocument<AccessLogLineDto> document)
    {
        var line = document.Read();
        if (line.Warning is { } warning)
            cli.Error.WriteLine($"Warning: {warning}");
        else if (cli.Text("--format") is { Length: > 0 } format)
            Print(cli, document, format);
        else
            cli.Out.WriteLine(TerminalText.EscapeLine(Text(line)));
    }

    private static void Print(Invocation cli, AccessSummaryDto summary)
    {
        foreach (var warning in summary.Warnings)
            cli.Error.WriteLine($"Warning: {warning}");
        if (cli.Text("--format") is { Length: > 0 } format and not "table")
        {
            foreach (var row in summary.Paths)
                Print(cli, TrafficClient.DocumentOf(row), format);
            return;
        }
        var table = new TextTable("SERVICE", "REQUESTS", "5XX", "RETRIES", "P95", "PATH");
        foreach (var row in summary.Paths)
            table.Add(
                row.Service, Numbers.Text(row.Requests), Numbers.Text(row.Errors), Numbers.Text(row.Retries),
                row.P95Ms?.ToString("0.#'ms'", CultureInfo.InvariantCulture) ?? "--", row.Path);
        table.WriteTo(cli.Out);
    }

    private static void Print<T>(Invocation cli, ApiDocument<T> document, string format)
    {
        if (format == "json")
        {
            cli.Out.WriteLine(document.Json.ToJsonString()); // escapes everything but ASCII
            return;
        }
        var fields = document.Json.AsObject();
        foreach (var (name, value) in fields.ToArray())
            if (value!.AsValue().TryGetValue<string>(out var text))
                fields[name] = TerminalText.EscapeLine(text);
        SingleView.Write(cli.Out, fields, document.Schema, format);
    }

    private static string Text(AccessLogLineDto line) => string.Create(
        CultureInfo.InvariantCulture,
        $"{line.Time.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'} {line.Node} {line.Client} {line.Caller} -> "
        + $"{line.Task ?? line.Service ?? "-"} {line.Status} {line.DurationMs:0.#}ms {line.Method} "
        + $"{line.Scheme}://{line.Host}{line.Path}{(line.Attempts > 1 ? $" attempts={line.Attempts}" : "")}"
        + $"{(line.Error is null ? "" : $" error: {line.Error}")}");
}
