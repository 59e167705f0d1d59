using System.CommandLine;
using System.Text;
using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Logs;

internal static class LogView
{
    public const string All = "all";
    private const string AllContainers = "--all-containers";

    public static Option[] Flags() =>
    [
        Flag.Switch("--follow", "Keep streaming new log output", "-f"),
        Flag.Text("--tail", "Lines from the end of each task's log, or all (default all)", "number", "-n"),
        Flag.Text("--since", $"Show logs since this time: {TimeSyntax.Examples}", "time"),
        Flag.Text("--until", "Show logs up to this time", "time"),
        Flag.Text("--grep", "Show only lines that contain this text (applied before --tail)", "text"),
        Flag.Text("--regex", "Show only lines that match (applied before --tail); (?i) ignores case", "pattern"),
        Flag.Switch("--timestamps", "Print the time of each line", "-t"),
        Flag.Switch("--details", "Print the attributes that the log driver keeps"),
        Flag.Switch("--raw", "Print the lines as they are, without prefix"),
        Flag.Switch("--no-task-ids", "Leave out the task ids"),
        ContainerFlag.Create(),
        Flag.Switch(AllContainers, "Show the logs of the main container, the init containers and the sidecars"),
        Flag.Format("json, or a template like '{{.Time}} {{.Task}} {{.Message}}'"),
        Flag.NoResolve(),
        Flag.NoTrunc(),
    ];

    public static async Task<int> ShowAsync(
        Invocation cli, LogTarget target, LogSelection selection, IReadOnlyList<ServiceDto> services,
        CancellationToken ct)
    {
        var isTerminal = !selection.SelectsContainers && services is [{ Spec.TaskTemplate.ContainerSpec.Tty: true }];
        var sources = new LogSources(cli);
        if (cli.Text("--format") is { Length: > 0 } format)
        {
            var records = new LogRecords(format);
            await sources.LoadAsync(services, ct);
            // The daemon splits TTY output into lines only if the request names a container.
            var container = isTerminal ? PodOptions.MainName.Read(services[0].Spec.Labels) : selection.Container;
            await using var frames = await cli.Api.StreamLogsAsync(
                target, selection with { Timestamps = true, Container = container }, details: true, ct);
            await records.PrintAsync(cli, LogFrameReader.ReadAsync(frames, ct), sources, ct);
            return ExitCode.Ok;
        }
        var prefixes = cli.IsOn("--raw") || isTerminal ? null : new LogPrefixes(cli, sources);
        if (isTerminal && (selection.Grep ?? selection.Regex ?? selection.Until) is not null) // a search needs lines
            (selection, isTerminal) =
                (selection with { Container = PodOptions.MainName.Read(services[0].Spec.Labels) }, false);
        if (prefixes is not null)
            await sources.LoadAsync(services, ct);
        await using var stream = await cli.Api.StreamLogsAsync(target, selection, details: prefixes is not null, ct);
        await cli.Out.FlushAsync(ct);
        if (isTerminal)
        {
            // TTY output is not multiplexed, so it is copied unchanged.
            await using var output = cli.Context.OpenOutput();
            await stream.CopyToAsync(output, ct);
        }
        else
            await PrintAsync(cli, LogFrameReader.ReadAsync(stream, ct), prefixes, ct);
        return ExitCode.Ok;
    }

    /// <summary>Shows the archived log of a service, a task or a stack that no longer exists.</summary>
    /// <param name="notFound">thrown if the archive has none either</param>
    public static async Task<int> ShowRemovedAsync(
        Invocation cli, LogTarget target, LogSelection selection, CliException notFound, CancellationToken ct)
    {
        try
        {
            return await ShowAsync(cli, target, selection, [], ct);
        }
        catch (CliException e) when (e.ExitCode == ExitCode.NotFound)
        {
            throw notFound;
        }
    }

    /// <summary>Parses the flags. Call it first, so that invalid flags fail before any request.</summary>
    public static LogSelection Selection(Invocation cli)
    {
        if (cli.IsOn("--follow") && cli.Text("--until") is not null)
            throw CliException.Usage("--follow and --until cannot be used together", null, "Remove one of them.");
        if (cli.IsOn(AllContainers) && cli.Has(ContainerFlag.Name))
            throw CliException.Usage($"{ContainerFlag.Name} and {AllContainers} are mutually exclusive");
        return new LogSelection(
            Follow: cli.IsOn("--follow"),
            Since: cli.Time("--since"),
            Until: cli.Time("--until"),
            Grep: cli.Text("--grep"),
            Regex: cli.Text("--regex"),
            Timestamps: cli.IsOn("--timestamps"),
            Tail: cli.Text("--tail") is { } tail ? cli.Read("--tail", tail, ParseTail) : All)
        {
            Container = cli.Text(ContainerFlag.Name) is { Length: > 0 } container ? container : null,
            AllContainers = cli.IsOn(AllContainers),
        };
    }

    public static string ParseTail(string text) => text == All ? All : Numbers.Text(Invocation.ParseCount(text));

    private static async Task PrintAsync(
        Invocation cli, IAsyncEnumerable<ReceivedLogLine> frames, LogPrefixes? prefixes, CancellationToken ct)
    {
        var flush = cli.IsOn("--follow") || cli.Context.OutIsTerminal;
        await using var errors = new BufferedStream(cli.Context.OpenErrorOutput());
        await using var output = new BufferedStream(cli.Context.OpenOutput());
        await foreach (var frame in frames.WithCancellation(ct))
        {
            var (stream, other) = frame.Stream == ReceivedStream.Out ? (output, errors) : (errors, output);
            await other.FlushAsync(ct); // preserves the order of the lines, since both streams may be one file
            if (frame.Stream == ReceivedStream.Gap)
            {
                var warning = TerminalText.Escape(Encoding.UTF8.GetString(frame.Text.Span));
                await stream.WriteAsync(Encoding.UTF8.GetBytes($"Warning: {warning}\n"), ct);
                await stream.FlushAsync(ct);
                continue;
            }
            var text = frame.Text;
            if (prefixes is not null)
            {
                var line = LogLineParser.Parse(text, cli.IsOn("--timestamps"));
                await stream.WriteAsync(Encoding.UTF8.GetBytes(await PrefixAsync(cli, line, prefixes, ct)), ct);
                text = line.Message;
            }
            await stream.WriteAsync(text, ct);
            if (text.Span is not [.., (byte)'\n'])
                stream.WriteByte((byte)'\n');
            if (flush)
                await stream.FlushAsync(ct);
        }
    }

    private static async Task<string> PrefixAsync(
        Invocation cli, ParsedLine line, LogPrefixes prefixes, CancellationToken ct)
    {
        var time = line.Time.Length > 0 ? line.Time + " " : "";
        var details = cli.IsOn("--details") && line.Details.Length > 0 ? line.Details + " " : "";
        return $"{time}{await prefixes.GetAsync(line, ct)}{details}";
    }
}
