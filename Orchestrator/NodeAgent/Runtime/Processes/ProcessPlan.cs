namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>The fully resolved process spec, stored in the file <c>spec</c>. The shim adds nothing to it.</summary>
internal sealed record ProcessPlan
{
    /// <summary>For a pod's containers other than the main one, see <see cref="PodProcesses.IdOf"/>.</summary>
    internal required TaskId TaskId { get; init; }

    /// <summary>The id of the pod's task, for a pause process, init container or sidecar; otherwise empty.</summary>
    internal string Pod { get; init; } = "";

    /// <inheritdoc cref="ContainerObservation.NameInPod"/>
    internal string NameInPod { get; init; } = "";

    /// <summary>The cluster-level task ID.</summary>
    internal TaskId Owner => Pod.Length > 0 ? new TaskId(Pod) : TaskId;

    internal required ClusterId ClusterId { get; init; }

    /// <summary>Starts with an absolute path: the program, or a wrapper that sets its user and limits.</summary>
    internal required ImmutableArray<string> Argv { get; init; }

    /// <summary>The number of wrapper arguments in <see cref="Argv"/>. Health checks use the same wrapper.</summary>
    internal int PrefixLength { get; init; }

    internal ImmutableArray<string> Env { get; init; } = [];

    internal string Directory { get; init; } = "/";

    /// <summary><c>controller:directory</c>, an empty controller for the unified hierarchy.</summary>
    internal ImmutableArray<string> Cgroups { get; init; } = [];

    internal ResourceLimits Limits { get; init; } = new();

    internal long OomScoreAdj { get; init; }

    internal long LogBytes { get; init; } = 10 << 20;

    internal long LogFiles { get; init; } = 2;

    internal int StopSignal { get; init; } = 15;

    internal ImmutableArray<PortConfig> Ports { get; init; } = [];

    /// <summary>Empty: no health check.</summary>
    internal ImmutableArray<string> HealthTest { get; init; } = [];

    internal HealthCheck Health { get; init; } = new();

    /// <summary>The targets of the <see cref="NewMount"/>s.</summary>
    internal ImmutableArray<string> NewMounts { get; init; } = [];

    internal SandboxPlan Sandbox { get; init; } = SandboxPlan.Host;

    internal void Save(string path)
    {
        var file = new FieldFile();
        file.Add("task", TaskId.Value);
        file.Add("pod", Pod);
        file.Add("member", NameInPod);
        file.Add("cluster", ClusterId.Value);
        file.AddAll("arg", Argv);
        file.Add("prefix", PrefixLength);
        file.AddAll("env", Env);
        file.Add("dir", Directory);
        file.AddAll("cgroup", Cgroups);
        file.Add("nanocpus", Limits.NanoCpus);
        file.Add("memory", Limits.MemoryBytes);
        file.Add("pids", Limits.Pids);
        file.Add("oom", OomScoreAdj);
        file.Add("logbytes", LogBytes);
        file.Add("logfiles", LogFiles);
        file.Add("stop", StopSignal);
        file.AddAll("port", Ports.Select(PortField.Write));
        file.AddAll("health", HealthTest);
        file.Add("interval", Health.Interval.Ticks);
        file.Add("timeout", Health.Timeout.Ticks);
        file.Add("startperiod", Health.StartPeriod.Ticks);
        file.Add("startinterval", Health.StartInterval.Ticks);
        file.Add("retries", Health.Retries);
        file.AddAll("newmount", NewMounts);
        Sandbox.AddTo(file);
        file.Save(path);
    }

    /// <returns>null if the file is missing or incomplete</returns>
    internal static ProcessPlan? Load(string path)
    {
        var file = FieldFile.Load(path);
        var argv = file?.All("arg") ?? [];
        if (file is null || argv.IsEmpty)
            return null;
        return new ProcessPlan
        {
            TaskId = new TaskId(file.Text("task")),
            Pod = file.Text("pod"),
            NameInPod = file.Text("member"),
            ClusterId = new ClusterId(file.Text("cluster")),
            Argv = argv,
            PrefixLength = (int)file.Number("prefix"),
            Env = file.All("env"),
            Directory = file.Text("dir"),
            Cgroups = file.All("cgroup"),
            Limits = new ResourceLimits
            {
                NanoCpus = file.Number("nanocpus"),
                MemoryBytes = file.Number("memory"),
                Pids = file.Number("pids"),
            },
            OomScoreAdj = file.Number("oom"),
            LogBytes = file.Number("logbytes"),
            LogFiles = file.Number("logfiles"),
            StopSignal = (int)file.Number("stop"),
            Ports = PortField.ReadAll(file.All("port")),
            HealthTest = file.All("health"),
            Health = new HealthCheck
            {
                Interval = new TimeSpan(file.Number("interval")),
                Timeout = new TimeSpan(file.Number("timeout")),
                StartPeriod = new TimeSpan(file.Number("startperiod")),
                StartInterval = new TimeSpan(file.Number("startinterval")),
                Retries = (int)file.Number("retries"),
            },
            NewMounts = file.All("newmount"),
            Sandbox = SandboxPlan.Read(file),
        };
    }
}

/// <summary>A port as one field: <c>target published protocol mode[@address] name</c>.</summary>
internal static class PortField
{
    private const char At = '@';

    internal static string Write(PortConfig port) =>
        $"{port.Target} {port.Published} {(int)port.Protocol} {(int)port.Mode}{Address(port)} {port.Name}";

    private static string Address(PortConfig port) => port.HostIp.Length == 0 ? "" : $"{At}{port.HostIp}";

    internal static ImmutableArray<PortConfig> ReadAll(ImmutableArray<string> lines)
    {
        var ports = ImmutableArray.CreateBuilder<PortConfig>(lines.Length);
        foreach (var line in lines)
            if (line.Split(' ', 5) is [var target, var published, var protocol, var modeAt, var name])
            {
                var (mode, address) = modeAt.Split(At) is [var only, var at] ? (only, at) : (modeAt, "");
                ports.Add(new PortConfig
                {
                    Target = uint.Parse(target),
                    Published = uint.Parse(published),
                    Protocol = (PortProtocol)int.Parse(protocol),
                    Mode = (PublishMode)int.Parse(mode),
                    HostIp = address,
                    Name = name,
                });
            }
        return ports.ToImmutable();
    }
}
