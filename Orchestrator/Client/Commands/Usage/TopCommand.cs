using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Traffic;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Usage;

/// <summary>Like <c>docker stats</c>, for the whole cluster.</summary>
internal sealed class TopCommand(Invocation cli, string subject, ClusterUsage usage)
{
    /// <summary>In seconds. Nodes measure only while a client polls, so the first rates are samples.</summary>
    private const int MinReliableWindow = 10;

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

    private readonly bool _isLive =
        cli.Context is { OutIsTerminal: true, IsDumbTerminal: false } && !cli.IsOn("--no-stream");

    private readonly ProgressPrinter _printer = new(cli.Out, LineStyle.Plain, redraw: true);
    private UsageDto _previousSample = new();
    private bool _hasPrinted;

    public static CliCommand Build() => new(
        "top", "Show the resource usage, reservations and limits of running tasks, or the HTTP traffic between "
        + "services. In a terminal, the output refreshes until Ctrl-C.", RunAsync)
    {
        Examples =
        [
            "swarmnet top", "swarmnet top nodes", "swarmnet top traffic",
            "swarmnet top tasks --no-stream --format json",
        ],
        Usage = ArgumentSyntax.Optional("[nodes|services|tasks|containers|traffic]"),
        Flags =
        [
            Flag.Switch("--no-stream", "Print once and exit"), Flag.Format(),
            Flag.Text(ContainerFlag.Name, "Show only the containers of this name", "name", "-c"),
            NamespacedLists.CreateFlag(),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var subject = SubjectOf(cli);
        var coversAll = subject == Nodes || cli.Address.Namespace is null || cli.IsOn(NamespacedLists.FlagName);
        var usage = new ClusterUsage(coversAll ? await NamespaceView.AllAsync(cli, ct) : NamespaceView.Only(cli));
        await new TopCommand(cli, subject, usage).ShowAsync(ct);
    }

    private async Task ShowAsync(CancellationToken ct)
    {
        if (subject != Traffic) // traffic comes as rates already
            _previousSample = await usage.ReadAsync(ct);
        if (!_isLive)
        {
            cli.Out.Write(await NextScreenAsync(ct));
            return;
        }
        while (true)
        {
            Redraw(await NextScreenAsync(ct));
            _hasPrinted = true;
        }
    }

    /// <summary>Waits for the next sample, and formats it. Warnings are part of a live screen only.</summary>
    private async Task<string> NextScreenAsync(CancellationToken ct)
    {
        var pause = Task.Delay(SampleInterval, cli.Context.Clock, ct);
        var traffic = await ReadAsync(() => TrafficOfAsync(ct), ct);
        await pause;
        using var text = new StringWriter { NewLine = "\n" };
        if (subject == Traffic)
            WriteCallers(text, traffic, cli.Text("--format"));
        else
        {
            var sample = await ReadAsync(() => usage.ReadAsync(ct), ct);
            var rows = RowsOf(_previousSample, sample);
            UsageView(traffic).Write(text, rows, cli.Text("--format"));
            _previousSample = sample;
        }
        if (traffic.WindowSeconds is { } seconds and < MinReliableWindow)
            (_isLive ? text : cli.Error).WriteLine(
                $"Note: the request rates cover only the last {Math.Ceiling(seconds):0} s");
        foreach (var warning in traffic.Warnings)
            (_isLive ? text : cli.Error).WriteLine($"Warning: {warning}");
        return text.ToString();
    }

    /// <summary>Once there is output, a failed read is retried instead of ending the command.</summary>
    private Task<T> ReadAsync<T>(Func<Task<T>> read, CancellationToken ct) =>
        _hasPrinted ? Poller.RetryAsync(cli.Context.Clock, Redraw, read, ct) : read();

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

    private async Task<TrafficDto> TrafficOfAsync(CancellationToken ct) =>
        subject is Traffic or Services ? await usage.ReadTrafficAsync(ct) : new TrafficDto();

    /// <summary>The table has the columns for requests only if a service uses the proxy.</summary>
    private ListView<UsageRow> UsageView(TrafficDto traffic)
    {
        var rates = traffic.Services.ToDictionary(svc => svc.Name, svc => svc.Rates, StringComparer.Ordinal);
        return new(
            [
                .. Columns,
                .. subject == Services ? TrafficColumns.Of<UsageRow>(row => rates.GetValueOrDefault(row.Name)) : [],
            ],
            [.. KeyColumns, .. UsageFields, .. rates.Count > 0 ? ServiceRates : []]);
    }

    private static void WriteCallers(TextWriter output, TrafficDto traffic, string? format) =>
        new ListView<(string Service, CallerTrafficDto Caller)>(
            [
                new("Name", "SERVICE", row => row.Service),
                new("Caller", "CALLER", row => row.Caller.Kind == "service" ? row.Caller.Name : $"({row.Caller.Name})"),
                .. TrafficColumns.Of<(string Service, CallerTrafficDto Caller)>(row => row.Caller.Rates),
            ])
        .Write(output, [.. traffic.Services.SelectMany(svc => svc.Callers, (svc, row) => (svc.Name, row))], format);

    private IReadOnlyList<UsageRow> RowsOf(UsageDto before, UsageDto now)
    {
        var container = cli.Text(ContainerFlag.Name);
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
    private void Redraw(string text)
    {
        var (width, height) = cli.Context.TerminalSize();
        var lines = text.TrimEnd('\n').Split('\n').Take(Math.Max(1, height - 1));
        _printer.Show([.. lines.Select(line => line.Length < width ? line : line[..(width - 1)])]);
    }

    private string[] KeyColumns => subject is Tasks or Containers ? ["Name", "Node"] : ["Name", "Tasks"];

    private Column<UsageRow>[] Columns =>
    [
        new("Name", subject[..^1].ToUpperInvariant(), row => row.Name),
        new("Node", "NODE", row => row.Node),
        new("Tasks", "TASKS", row => Numbers.Text(row.Tasks)),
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
        new("CPUPercent", row => row.CpuPercent),
        new("CPUReservedCores", row => IfSet(row.Reserved.NanoCpus) / 1e9),
        new("CPULimitCores", row => IfSet(row.Limit.NanoCpus) / 1e9),
        new("MemUsageBytes", row => row.Use?.MemoryBytes),
        new("MemReservedBytes", row => IfSet(row.Reserved.MemoryBytes)),
        new("MemLimitBytes", row => IfSet(row.Limit.MemoryBytes)),
        new("NetReceivedBytes", row => row.Use?.ReceivedBytes),
        new("NetSentBytes", row => row.Use?.SentBytes),
        new("BlockReadBytes", row => row.Use?.ReadBytes),
        new("BlockWrittenBytes", row => row.Use?.WrittenBytes),
    ];

    private static long? IfSet(long bound) => bound > 0 ? bound : null;
}
