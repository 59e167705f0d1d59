using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Plans a host process from a container spec. The image names a program on this host.</summary>
internal sealed class ProcessPlanner(ProcessRuntimeOptions options, CgroupHost cgroups)
{
    private const string SelfImage = "swarmnet"; // means this binary
    private const long MinMemory = 6 << 20;

    /// <exception cref="RuntimeException">Rejected: this host cannot run the task as specified</exception>
    internal ProcessPlan Plan(RuntimeTask task, SandboxPlan sandbox, ImmutableArray<PortConfig> ports)
    {
        var spec = task.Container;
        Unsupported.Check(spec, sandbox);
        Unsupported.Check(task.Privileges, spec.Profiles);
        if (task.Limits.MemoryBytes is > 0 and < MinMemory)
            Unsupported.Reject("the memory limit of a task must be at least 6 MiB");
        var account = Account(spec);
        var env = BuildEnvironment(task, account, ports);
        var directory = WorkingDirectory(spec, sandbox);
        var prefix = WrapperCommand(spec, account);
        var logs = LogLimits.From(task.LogDriver);
        return new ProcessPlan
        {
            TaskId = task.TaskId,
            ClusterId = task.ClusterId,
            Argv = [.. prefix, .. ResolveCommand(spec, SearchPathOf(env), directory, sandbox)],
            PrefixLength = prefix.Length,
            Env = env,
            Directory = directory,
            Cgroups = cgroups.GroupsOf(task.TaskId),
            Limits = task.Limits,
            OomScoreAdj = spec.OomScoreAdj,
            LogBytes = logs.Bytes,
            LogFiles = logs.Files,
            StopSignal = StopSignal(spec.StopSignal),
            Ports = ports,
            HealthTest = HealthTest(spec.Health, sandbox),
            Health = (spec.Health ?? new HealthCheck()) with { Test = [] },
            Sandbox = sandbox,
        };
    }

    internal static string SearchPathOf(ImmutableArray<string> env) =>
        env.LastOrDefault(variable =>
            variable.StartsWith("PATH=", StringComparison.Ordinal))?[5..] ?? ProgramPath.Default;

    /// <summary>The program that takes the place of the image's entrypoint.</summary>
    internal static string ProgramOf(string image, ProcessRuntimeOptions options) =>
        ProgramPath.FromImage(image) is var name && name == SelfImage ? options.SelfPath : name;

    private ImmutableArray<string> ResolveCommand(
        ContainerSpec spec, string path, string directory, SandboxPlan sandbox)
    {
        ImmutableArray<string> argv = spec.Command is [""] ? spec.Args : [.. spec.Command, .. spec.Args];
        if (spec.Command.IsEmpty || argv.IsEmpty)
            argv = [ProgramOf(spec.Image, options), .. spec.Args];

        if (argv.Any(arg => arg.Contains('\0')))
            Unsupported.Reject("an argument contains a NUL byte");
        var program = PathInMount(argv[0], directory, sandbox) ?? ProgramPath.Find(argv[0], path, directory)
            ?? throw RuntimeException.Rejected(
                $"no such program: {argv[0]} (the process runtime treats the image name as a program on the host; "
                + "start Docker to run containers)");
        return [program, .. argv[1..]];
    }

    /// <summary>Only the task can see a program in one of its mounts, so its existence is not checked.</summary>
    private static string? PathInMount(string program, string directory, SandboxPlan sandbox)
    {
        if (!program.Contains('/'))
            return null;
        var full = Path.GetFullPath(program, directory);
        return sandbox.Mounts.Any(mount => MountSources.IsWithin(full, mount.Target)) ? full : null;
    }

    /// <returns>null if the task runs as the daemon's user</returns>
    /// <exception cref="RuntimeException">Rejected: there is no such user, or the daemon may not switch</exception>
    internal static HostAccount? Account(ContainerSpec spec)
    {
        if (spec.User.Length == 0 && spec.Groups.IsEmpty)
            return null;
        var account = HostAccounts.Find(spec.User, spec.Groups);
        if (LibC.geteuid() == 0)
            return account;
        if (account.User != LibC.geteuid() || !spec.Groups.IsEmpty)
            Unsupported.Reject($"cannot run a task as user {spec.User}: swarmnet does not run as root on this node");
        return null;
    }

    private static ImmutableArray<string> BuildEnvironment(
        RuntimeTask task, HostAccount? account, ImmutableArray<PortConfig> ports)
    {
        var merged = new SortedDictionary<string, string>(StringComparer.Ordinal);
        string[] defaults =
        [
            $"PATH={ProgramPath.Default}",
            $"HOME={account?.Home ?? HostAccounts.HomeOf(LibC.geteuid())}",
            $"SWARMNET_TASK_ID={task.TaskId}",
            $"SWARMNET_TASK_NAME={task.Name}",
            $"SWARMNET_SERVICE_NAME={task.ServiceName}",
            .. FolderVariables(task.Files),
            .. task.Privileges.ServiceAccount is { } folder ? folder.Variables(folder.FilesPath) : [],
        ];
        var listening = HostPorts.Variables([.. ports, .. task.NetworkPorts.Select(OnTargetPort)]);
        foreach (var variable in defaults.Concat(listening).Concat(task.Container.Env))
        {
            var split = variable.IndexOf('=', StringComparison.Ordinal);
            if (variable.Contains('\0') || split == 0)
                Unsupported.Reject("an environment variable has no name or contains a NUL byte");
            if (split > 0)
                merged[variable[..split]] = variable[(split + 1)..];
        }

        // Identifies leftover processes, so the spec must not override it.
        merged["SWARMNET_TASK_ID"] = task.TaskId.Value;
        return [.. merged.Select(pair => $"{pair.Key}={pair.Value}")];
    }

    /// <summary><c>CREDENTIALS_DIRECTORY</c> is the systemd convention for secrets.</summary>
    private static IEnumerable<string> FolderVariables(TaskFolder? files)
    {
        if (files is { Secrets.IsEmpty: false })
        {
            yield return $"SWARMNET_SECRETS={files.SecretsPath}";
            yield return $"CREDENTIALS_DIRECTORY={files.SecretsPath}";
        }
        if (files is { Configs.IsEmpty: false })
            yield return $"SWARMNET_CONFIGS={files.ConfigsPath}";
    }

    /// <summary>In its own network namespace, the task listens directly on the target port.</summary>
    private static PortConfig OnTargetPort(PortConfig port) => port with { Published = port.Target, HostIp = "" };

    private static string WorkingDirectory(ContainerSpec spec, SandboxPlan sandbox)
    {
        var directory = spec.Dir.Length == 0 ? "/" : spec.Dir;
        bool IsProvidedByMount() => sandbox.Mounts.Any(mount =>
            MountSources.IsWithin(directory, mount.Target) || MountSources.IsWithin(mount.Target, directory));
        if (!directory.StartsWith('/') || !(System.IO.Directory.Exists(directory) || IsProvidedByMount()))
            Unsupported.Reject($"there is no directory {directory} on this host (an absolute path is needed)");
        return directory;
    }

    /// <summary>Builds a wrapper of util-linux tools that set the user and limits, then exec the program.</summary>
    private static ImmutableArray<string> WrapperCommand(ContainerSpec spec, HostAccount? account)
    {
        var prefix = ImmutableArray.CreateBuilder<string>();
        if (!spec.Ulimits.IsEmpty)
        {
            prefix.Add(RequireTool("prlimit", "ulimits"));
            prefix.AddRange(spec.Ulimits.Select(limit =>
                $"--{Ulimit(limit.Name)}={FormatLimit(limit.Soft)}:{FormatLimit(limit.Hard)}"));
            prefix.Add("--");
        }

        if (spec.NoNewPrivileges)
            prefix.AddRange(RequireTool("setpriv", "NoNewPrivileges"), "--no-new-privs", "--");
        if (account is not null)
            prefix.AddRange(SwitchTo(account));
        return prefix.ToImmutable();
    }

    /// <summary><see cref="TaskAccount"/> parses the account back from these arguments.</summary>
    internal static ImmutableArray<string> SwitchTo(HostAccount account) =>
    [
        RequireTool("setpriv", "a user"), $"--reuid={account.User}", $"--regid={account.Group}",
        $"--groups={string.Join(',', account.Groups)}", "--",
    ];

    private static string Ulimit(string name)
    {
        if (name.Length == 0 || !name.All(char.IsAsciiLetterLower))
            Unsupported.Reject($"unknown ulimit {name}");
        return name;
    }

    private static string FormatLimit(long value) => value < 0 ? "unlimited" : value.ToString();

    private static string RequireTool(string name, string feature) =>
        ProgramPath.Find(name) ?? throw RuntimeException.Rejected(
            $"the process runtime needs {name} (package util-linux) on this host to give a task {feature}");

    private static int StopSignal(string name) =>
        SignalNames.Parse(name.Length == 0 ? "SIGTERM" : name)
        ?? throw RuntimeException.Rejected($"unknown signal {name}");

    private static ImmutableArray<string> HealthTest(HealthCheck? health, SandboxPlan sandbox)
    {
        var test = health?.Test ?? [];
        if (test is not ([] or ["NONE", ..] or ["CMD", _, ..] or ["CMD-SHELL", _]))
            Unsupported.Reject($"invalid health check {test[0]}: use NONE, or CMD or CMD-SHELL with a command");
        if (test is [] or ["NONE", ..])
            return [];
        if (!sandbox.IsHost)
            RequireTool(Nsenter.Program, "a health check in its namespaces");
        return test;
    }
}
