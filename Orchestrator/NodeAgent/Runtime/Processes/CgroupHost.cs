using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>The writable cgroup hierarchies of this host: v1, v2 or none.</summary>
internal sealed class CgroupHost(ImmutableArray<string> bases)
{
    private const string Parent = "swarmnet";
    private const int Writable = 2; // W_OK
    private static readonly string[] RequiredControllers = ["memory", "cpu", "cpuacct", "pids"];

    /// <summary>The cgroups of one task, each as <c>controller:directory</c>; the controller is empty in v2.</summary>
    internal ImmutableArray<string> GroupsOf(TaskId task) => [.. bases.Select(root => $"{root}/{task.Value}")];

    internal IEnumerable<string> Unenforced(ResourceLimits limits)
    {
        if (limits.MemoryBytes > 0 && !Has("memory"))
            yield return "memory";
        if (limits.NanoCpus > 0 && !Has("cpu"))
            yield return "CPU";
        if (limits.Pids > 0 && !Has("pids"))
            yield return "process";
    }

    internal static CgroupHost Detect() => Detect("/sys/fs/cgroup", TasksScope.TryOpen);

    /// <param name="openScope">returns a cgroup delegated by systemd under the mount, or null</param>
    internal static CgroupHost Detect(string mount, Func<string, string?> openScope)
    {
        if (!File.Exists($"{mount}/cgroup.controllers"))
            return new CgroupHost(V1Bases(mount));
        return new CgroupHost(openScope(mount) is { } scope && TryDelegate(scope) ? [":" + scope] : V2Bases(mount));
    }

    private bool Has(string controller) => bases.Any(root =>
        root.StartsWith(controller + ":", StringComparison.Ordinal)
        || (root[0] == ':' && Controllers($"{root[1..]}/cgroup.controllers").Contains(controller)));

    private static ImmutableArray<string> V2Bases(string mount)
    {
        var root = $"{mount}/{Parent}";
        if (!TryCreate(root))
            return [];
        TryDelegate(mount);
        TryDelegate(root);
        return [":" + root];
    }

    /// <summary>Enables the resource controllers for child groups.</summary>
    private static bool TryDelegate(string group)
    {
        var all = true;
        foreach (var controller in Controllers($"{group}/cgroup.controllers").Intersect(RequiredControllers))
            all &= TaskCgroup.TryWrite($"{group}/cgroup.subtree_control", "+" + controller);
        return all;
    }

    private static ImmutableArray<string> V1Bases(string mount) =>
    [
        .. RequiredControllers
            .Where(name => File.Exists($"{mount}/{name}/tasks") && TryCreate($"{mount}/{name}/{Parent}"))
            .Select(name => $"{name}:{mount}/{name}/{Parent}"),
    ];

    private static string[] Controllers(string file) =>
        ProcFiles.TryRead(file).Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Also checks the permission, because a daemon that ran as root may have left the directory.</summary>
    private static bool TryCreate(string directory) =>
        FileErrors.Try(() => Directory.CreateDirectory(directory)) && LibC.access(directory, Writable) == 0;
}
