using System.CommandLine;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Specs;

internal static class PlacementFlags
{
    public static IEnumerable<Option> Options() =>
    [
        Flag.Text("--limit-cpu", "CPU limit per task, such as 0.5 or 2", "decimal").In(FlagSection.Resources),
        Flag.Text("--limit-memory", "Memory limit per task, such as 512m or 1.5g", "bytes").In(FlagSection.Resources),
        Flag.Text("--limit-pids", "Maximum number of processes and threads per task (default 0 = no limit)", "int")
            .In(FlagSection.Resources),
        Flag.Text("--reserve-cpu", "CPUs to reserve for each task", "decimal").In(FlagSection.Resources),
        Flag.Text("--reserve-memory", "Memory to reserve for each task", "bytes").In(FlagSection.Resources),
        Flag.Text("--replicas", "Number of tasks (default 1)", "uint").In(FlagSection.General),
        Flag.Text("--replicas-max-per-node", "Maximum number of tasks per node (default 0 = no limit)", "uint")
            .In(FlagSection.Placement),
        Flag.Text("--max-concurrent", "Maximum number of job tasks that run at once (default: all)", "uint")
            .In(FlagSection.Jobs),
        Flag.Text("--log-driver", "Log driver of the containers").In(FlagSection.Logging),
        Flag.List("--log-opt", "Option of the log driver, key=value").In(FlagSection.Logging),
        Flag.Text("--endpoint-mode", "Resolve the service name to a virtual IP (vip) or to all task addresses (dnsrr) "
            + "(default vip)").In(FlagSection.Networking),
    ];

    public static void Apply(Invocation cli, ServiceSpecDto spec)
    {
        if (cli.Parse("--limit-cpu", SizeSyntax.ParseNanoCpus) is { } cpus)
            spec.Limits().NanoCpus = cpus;
        if (cli.Parse("--limit-memory", SizeSyntax.ParseBytes) is { } memory)
            spec.Limits().MemoryBytes = memory;
        if (cli.Count("--limit-pids") is { } pids)
            spec.Limits().Pids = (long)Math.Min(pids, long.MaxValue);
        if (cli.Parse("--reserve-cpu", SizeSyntax.ParseNanoCpus) is { } reservedCpus)
            spec.Reservations().NanoCpus = reservedCpus;
        if (cli.Parse("--reserve-memory", SizeSyntax.ParseBytes) is { } reservedMemory)
            spec.Reservations().MemoryBytes = reservedMemory;
        if (cli.Has("--replicas-max-per-node"))
            spec.Placement().MaxReplicas = cli.Count("--replicas-max-per-node") ?? 0;
        if (cli.Choice("--endpoint-mode", "vip", "dnsrr") is { } mode)
            spec.Endpoint().Mode = mode;
        if (cli.Has("--log-driver") || cli.Has("--log-opt"))
            spec.Task().LogDriver = new DriverDto { Name = cli.Text("--log-driver"), Options = cli.Map("--log-opt") };
    }

    public static ServiceModeDto Mode(Invocation cli)
    {
        var mode = cli.Choice("--mode", ModeNames.All) ?? ModeNames.Replicated;
        var hasReplicas = mode is ModeNames.Replicated or ModeNames.ReplicatedJob;
        if (!hasReplicas && cli.Has("--replicas"))
            throw CliException.Usage($"--replicas cannot be used with --mode {mode}, which runs one task per node");
        if (mode != ModeNames.ReplicatedJob && cli.Has("--max-concurrent"))
            throw CliException.Usage("--max-concurrent requires --mode replicated-job");
        return mode switch
        {
            ModeNames.Global => new ServiceModeDto { Global = new EmptyDto() },
            ModeNames.GlobalJob => new ServiceModeDto { GlobalJob = new EmptyDto() },
            ModeNames.ReplicatedJob => new ServiceModeDto { ReplicatedJob = Job(cli, new ReplicatedJobDto()) },
            _ => new ServiceModeDto { Replicated = new ReplicatedModeDto { Replicas = cli.Count("--replicas") } },
        };
    }

    public static void ApplyScale(Invocation cli, ServiceModeDto mode)
    {
        if (mode.ReplicatedJob is { } job)
            Job(cli, job);
        else if (cli.Has("--max-concurrent"))
            throw CliException.Usage("--max-concurrent applies only to replicated jobs");
        else if (cli.Count("--replicas") is { } replicas)
            (mode.Replicated ?? throw CliException.Usage("--replicas cannot be used with a global service"))
                .Replicas = replicas;
    }

    private static ReplicatedJobDto Job(Invocation cli, ReplicatedJobDto job)
    {
        var total = cli.Count("--replicas");
        job.TotalCompletions = total ?? job.TotalCompletions ?? 1;
        job.MaxConcurrent = cli.Count("--max-concurrent") ?? total ?? job.MaxConcurrent ?? 1;
        return job;
    }
}
