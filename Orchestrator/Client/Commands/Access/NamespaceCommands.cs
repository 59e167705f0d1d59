using System.CommandLine;
using System.Globalization;
using Orchestrator.Client.Commands.Queues;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class NamespaceCommands
{
    private const string Unlimited = "none";

    private static IEnumerable<Option> SettingFlags =>
    [
        Flag.Text("--quota-cpu", $"Maximum sum of the tasks' CPU limits, or {Unlimited}", "decimal"),
        Flag.Text("--quota-memory", $"Maximum sum of the tasks' memory limits, or {Unlimited}", "bytes"),
        Flag.Text("--quota-tasks", $"Maximum number of tasks, or {Unlimited}", "number"),
        Flag.Text("--quota-ports", $"Maximum number of published ports, or {Unlimited}", "number"),
        .. QueueFlags.All,
    ];

    public static CliCommand BuildCreate() => new("namespace create", "Create a namespace.", async (cli, ct) =>
    {
        await cli.Api.CreateNamespaceAsync(RequestOf(cli), ct);
        cli.Out.WriteLine(cli.Arguments[0]);
    })
    {
        Examples = ["swarmnet namespace create shop", "swarmnet namespace create --quota-memory 16g staging"],
        Usage = ArgumentSyntax.Exactly(1, "NAME"), Flags = SettingFlags,
    };

    public static CliCommand BuildUpdate() => new(
        "namespace update", "Change the quota or the queue settings of a namespace. A lower quota stops no task.",
        async (cli, ct) =>
        {
            var request = RequestOf(cli);
            if (request.Quota == new QuotaDto() && request.Queue is null)
                throw CliException.Usage("nothing to change", null, "See: swarmnet namespace update --help");
            await cli.Api.UpdateNamespaceAsync(request, ct);
            cli.Out.WriteLine(cli.Arguments[0]);
        })
    {
        Examples =
        [
            "swarmnet namespace update --quota-tasks 50 --quota-cpu none shop",
            "swarmnet namespace update --guarantee-cpu 25% --weight 2 --reclaim guarantee shop",
        ],
        NameArgument = AccessClient.NamespaceKind,
        Flags = SettingFlags,
    };

    public static CliCommand BuildList() => new(
        "namespace ls", "List your namespaces, with their usage and quotas.", async (cli, ct) =>
        {
            new ListView<NamespaceDto>(
                [
                    new("Name", "NAME", ns => ns.Name),
                    Usage("CPU", quota => quota.NanoCpus, cpus => $"{cpus / 1e9:0.###}"),
                    Usage("Memory", quota => quota.MemoryBytes, bytes => $"{bytes / 1048576.0:0.#}MiB"),
                    Usage("Tasks", quota => quota.Tasks, count => $"{count}"),
                    Usage("Ports", quota => quota.Ports, count => $"{count}"),
                    new("CPUUsedCores", ns => (ns.Used?.NanoCpus ?? 0) / 1e9),
                    new("CPUQuotaCores", ns => ns.Quota.NanoCpus / 1e9),
                    new("MemoryUsedBytes", ns => ns.Used?.MemoryBytes ?? 0),
                    new("MemoryQuotaBytes", ns => ns.Quota.MemoryBytes),
                    new("TasksUsed", ns => ns.Used?.Tasks ?? 0),
                    new("TasksQuota", ns => ns.Quota.Tasks),
                    new("PortsUsed", ns => ns.Used?.Ports ?? 0),
                    new("PortsQuota", ns => ns.Quota.Ports),
                ])
                .Write(cli, await cli.Api.ListNamespacesAsync(ct), ns => ns.Name);
        })
    {
        Examples = ["swarmnet namespace ls"], Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    public static CliCommand BuildRemove() => new(
        "namespace rm", "Remove namespaces that hold no objects and in which nobody has a role.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, name => cli.Api.RemoveNamespaceAsync(name, ct)))
    {
        Examples = ["swarmnet namespace rm shop"], Names = AccessClient.NamespaceKind,
    };

    /// <summary><c>3/10</c>, or <c>3</c> without a quota.</summary>
    private static Column<NamespaceDto> Usage(
        string field, Func<QuotaDto, long?> read, Func<long, FormattableString> format) =>
        new(field, field.ToUpperInvariant(), ns => string.Join('/',
            new[] { read(ns.Used ?? new()) ?? 0, read(ns.Quota) }.OfType<long>()
                .Select(value => format(value).ToString(CultureInfo.InvariantCulture))));

    private static NamespaceDto RequestOf(Invocation cli)
    {
        return new NamespaceDto
        {
            Name = cli.Arguments[0],
            Quota = new QuotaDto
            {
                NanoCpus = Limit("--quota-cpu", SizeSyntax.ParseNanoCpus),
                MemoryBytes = Limit("--quota-memory", SizeSyntax.ParseBytes),
                Tasks = Limit("--quota-tasks", Count),
                Ports = Limit("--quota-ports", Count),
            },
            Queue = QueueFlags.Read(cli),
        };

        long? Limit(string flag, Func<string, long> parse) =>
            cli.Parse(flag, text => text == Unlimited ? -1 : NonNegative(parse(text)));

        static long NonNegative(long limit) => limit >= 0
            ? limit
            : throw new FormatException($"a quota must not be negative: use {Unlimited} to remove it");

        static long Count(string text) => long.CreateSaturating(Invocation.ParseCount(text));
    }
}
