using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Traffic;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Usage;

/// <summary>Like <c>docker stats</c>, for the whole cluster.</summary>
internal static class TopCommand
{
    private const string Nodes = "nodes";
    private const string Services = "services";
    private const string Tasks = "tasks";
    private const string Containers = "containers";
    private const string Traffic = "traffic";

    /// <summary>The time between two samples. A shorter one would make the CPU percentage noisy.</summary>
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    private static readonly string[] UsageFields =
        ["CPUPerc", "CPUBounds", "MemUsage", "MemBounds", "NetIO", "BlockIO", "PIDs"];

    private static readonly string[] ServiceRates = ["Requests", "ErrorPerc", "P95"];

    private static readonly string[] CallerFields =
        ["Name", "Caller", "Requests", "ErrorPerc", "P50", "P95", "P99", "Retries", "Limited"];

    public static CliCommand Build() => new(
        "top", "Show the resource usage, reservations and limits of running tasks, or the HTTP traffic between "
        + "services. In a terminal, the output refreshes until Ctrl-C.", RunAsync)
    {
        Examples =
        [
            "swarmnet top", "swarmnet top nodes", "swarmnet top traffic",
            "swarmnet top tasks --no-stream --format json",
        ],
        Usage = "[nodes|services|tasks|containers|traffic]",
        MaxArguments = 1,
        Flags =
        [
            Flag.Switch("--no-stream", "Print once and exit"), Flag.Format(),
            Flag.Text(ContainerFlag.Name, "Show only the containers of this name", "name", "-c"),
            NamespacedLists.CreateFlag(),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var subject = SubjectOf(cli);
        if (subject == Containers)
            await cli.Api.RequirePodsAsync($"top {Containers}", ct);
        var live = cli.Context is { OutIsTerminal: true, IsDumbTerminal: false } && !cli.IsOn("--no-stream");
        var printer = new ProgressPrinter(cli.Out, LineStyle.Plain, redraw: true);
        var coversAll = subject == Nodes || cli.Address.Namespace is null || cli.IsOn(NamespacedLists.FlagName);
        var usage = new ClusterUsage(coversAll ? await NamespaceView.AllAsync(cli, ct) : NamespaceView.Only(cli));
        var before = subject == Traffic ? null : await usage.ReadAsync(ct); // traffic comes as rates already
        for (var hasPrinted = false; ; hasPrinted = true)
        {
            var pause = Task.Delay(SampleInterval, cli.Context.Clock, ct);
            var traffic = await ReadAsync(() => TrafficOfAsync(subject, usage, ct));
            await pause;
            using var text = new StringWriter { NewLine = "\n" };
            if (before is null)
                WriteCallers(text, traffic, cli.Text("--format"));
            else
            {
                var now = await ReadAsync(() => usage.ReadAsync(ct));
                var rows = RowsOf(subject, before, now, cli.Text(ContainerFlag.Name));
                UsageView(subject, traffic).Write(text, rows, cli.Text("--format"));
                before = now;
            }
            foreach (var warning in traffic.Warnings)
                (live ? text : cli.Error).WriteLine($"Warning: {warning}");
            if (!live)
            {
                cli.Out.Write(text.ToString());
                return ExitCode.Ok;
            }
            printer.Show(Crop(cli, text.ToString()));

            // Once there is output, a failed read is retried instead of ending the command.
            Task<T> ReadAsync<T>(Func<Task<T>> read) => hasPrinted
                ? Poller.RetryAsync(cli.Context.Clock, line => printer.Show(Crop(cli, line)), read, ct)
                : read();
        }
    }

    private static string SubjectOf(Invocation cli)
    {
        var subject = cli.Arguments.FirstOrDefault(cli.Has(ContainerFlag.Name) ? Containers : Services);
        if (subject is not (Nodes or Services or Tasks or Containers or Traffic))
            throw CliException.Usage(
                $"top {subject}: use one of {Nodes}, {Services}, {Tasks}, {Containers}, {Traffic}",
                "in \"swarmnet top\"");
        if (cli.Has(ContainerFlag.Name) && subject != Containers)
            throw CliException.Usage($"{ContainerFlag.Name} applies only to top {Containers}");
        return subject;
    }

    private static async Task<TrafficDto> TrafficOfAsync(string subject, ClusterUsage usage, CancellationToken ct) =>
        subject switch
        {
            Traffic => await usage.ReadTrafficAsync(ct),
            Services => // versions before 0.3 have no such route
                await OptionalCall.TryAsync(() => usage.ReadTrafficAsync(ct), e => e.Status == 404) ?? new TrafficDto(),
            _ => new TrafficDto(),
        };

    /// <summary>The table has the columns for requests only if a service uses the proxy.</summary>
    private static ListView<UsageRow> UsageView(string subject, TrafficDto traffic)
    {
        var rates = traffic.Services.ToDictionary(svc => svc.Name, svc => svc.Rates, StringComparer.Ordinal);
        return new(
            [
                .. Columns(subject),
                .. subject == Services ? TrafficColumns.Of<UsageRow>(row => rates.GetValueOrDefault(row.Name)) : [],
            ],
            [.. KeyColumns(subject), .. UsageFields, .. rates.Count > 0 ? ServiceRates : []]);
    }

    private static void WriteCallers(TextWriter output, TrafficDto traffic, string? format) =>
        new ListView<(string Service, CallerTrafficDto Caller)>(
            [
                new("Name", "SERVICE", row => row.Service),
                new("Caller", "CALLER", row => row.Caller.Kind == "service" ? row.Caller.Name : $"({row.Caller.Name})"),
                .. TrafficColumns.Of<(string Service, CallerTrafficDto Caller)>(row => row.Caller.Rates),
            ],
            CallerFields)
        .Write(output, [.. traffic.Services.SelectMany(svc => svc.Callers, (svc, row) => (svc.Name, row))], format);

    private static IReadOnlyList<UsageRow> RowsOf(string subject, UsageDto before, UsageDto now, string? container)
    {
        var samples = subject == Containers
            ? new UsageRows(ContainerUsageRows.Of(before, null), ContainerUsageRows.Of(now, container))
            : new UsageRows(before, now);
        var rows = subject switch
        {
            Nodes => samples.OfNodes(),
            Services => samples.OfServices(),
            _ => samples.OfTasks(),
        };
        return [.. rows.OrderBy(row => row.Name, NaturalOrder.Instance)];
    }

    /// <summary>Crops the text to the terminal, because a wrapped line cannot be redrawn.</summary>
    private static IReadOnlyList<string> Crop(Invocation cli, string text)
    {
        var (width, height) = cli.Context.TerminalSize();
        return
        [
            .. text.TrimEnd('\n').Split('\n').Take(Math.Max(1, height - 1))
                .Select(line => line.Length < width ? line : line[..(width - 1)]),
        ];
    }

    private static string[] KeyColumns(string subject) =>
        subject is Tasks or Containers ? ["Name", "Node"] : ["Name", "Tasks"];

    private static Column<UsageRow>[] Columns(string subject) =>
    [
        new("Name", subject[..^1].ToUpperInvariant(), row => row.Name),
        new("Node", "NODE", row => row.Node),
        new("Tasks", "TASKS", row => Numbers.Text((ulong)row.Tasks)),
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
