using Orchestrator.Cli.Convergence;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Tasks;

/// <summary>As <c>docker stats</c>, for the whole cluster.</summary>
internal static class TopCommand
{
    private const string Nodes = "nodes";
    private const string Services = "services";
    private const string Tasks = "tasks";

    /// <summary>Between two looks: shorter, and the share of a processor would jump.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private static readonly string[] Common =
        ["CPUPerc", "CPUBounds", "MemUsage", "MemBounds", "NetIO", "BlockIO", "PIDs"];

    public static CliCommand Build() => new(
        "top", "Show the resource usage, reservations and limits of running tasks. In a terminal, the output "
        + "refreshes until Ctrl-C.", RunAsync)
    {
        Examples = ["swarmnet top", "swarmnet top nodes", "swarmnet top tasks --no-stream --format json"],
        Usage = "[nodes|services|tasks]",
        MaxArguments = 1,
        Flags = [Flag.Switch("--no-stream", "Print once and exit"), Flag.Format()],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var subject = run.Arguments.FirstOrDefault(Services);
        if (subject is not (Nodes or Services or Tasks))
            throw CliException.Usage($"top {subject}: use one of {Nodes}, {Services}, {Tasks}", "in \"swarmnet top\"");
        var view = new ListView<UsageRow>(Columns(subject), [.. Shown(subject), .. Common]);
        var live = run.Context is { OutIsTerminal: true, IsDumb: false } && !run.IsOn("--no-stream");
        var printer = new ProgressPrinter(run.Out, LineStyle.Plain, redraw: true);
        var before = await run.Api.GetUsageAsync(ct);
        while (true)
        {
            await Task.Delay(Pause, run.Context.Clock, ct);
            var now = await run.Api.GetUsageAsync(ct);
            var rows = RowsOf(subject, new UseRows(before, now));
            if (!live)
            {
                view.Write(run.Out, rows, run.Text("--format"));
                return ExitCode.Ok;
            }
            printer.Show(Lines(run, view, rows));
            before = now;
        }
    }

    private static IReadOnlyList<UsageRow> RowsOf(string subject, UseRows rows) =>
    [
        .. (subject switch
        {
            Nodes => rows.OfNodes(),
            Services => rows.OfServices(),
            _ => rows.OfTasks(),
        }).OrderBy(row => row.Name, NaturalOrder.Instance),
    ];

    /// <summary>What fits on the terminal: a line that wraps could not be drawn over.</summary>
    private static IReadOnlyList<string> Lines(Invocation run, ListView<UsageRow> view, IReadOnlyList<UsageRow> rows)
    {
        using var text = new StringWriter { NewLine = "\n" };
        view.Write(text, rows, run.Text("--format"));
        var (width, height) = run.Context.TerminalSize();
        return
        [
            .. text.ToString().TrimEnd('\n').Split('\n').Take(Math.Max(1, height - 1))
                .Select(line => line.Length < width ? line : line[..(width - 1)]),
        ];
    }

    private static string[] Shown(string subject) => subject == Tasks ? ["Name", "Node"] : ["Name", "Tasks"];

    private static Column<UsageRow>[] Columns(string subject) =>
    [
        new("Name", subject[..^1].ToUpperInvariant(), row => row.Name),
        new("Node", "NODE", row => row.Node),
        new("Tasks", "TASKS", row => Invariantly.Text((ulong)row.Tasks)),
        new("CPUPerc", "CPU %", row => row.Cpu),
        new("CPUBounds", "RESERVED / LIMIT", row => $"{row.CpuReserved} / {row.CpuLimit}"),
        new("CPUReserved", "CPU RESERVED", row => row.CpuReserved),
        new("CPULimit", "CPU LIMIT", row => row.CpuLimit),
        new("MemUsage", "MEMORY", row => row.Memory),
        new("MemBounds", "RESERVED / LIMIT", row => $"{row.MemoryReserved} / {row.MemoryLimit}"),
        new("MemReserved", "MEMORY RESERVED", row => row.MemoryReserved),
        new("MemLimit", "MEMORY LIMIT", row => row.MemoryLimit),
        new("NetIO", "NET I/O", row => row.NetworkBytes),
        new("BlockIO", "BLOCK I/O", row => row.DiskBytes),
        new("PIDs", "PIDS", row => row.Processes),
    ];
}
