namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>A task's state on disk, which survives daemon restarts. The daemon writes <c>spec</c>, and the shim the
/// rest, each file atomically. <c>run</c> marks the task as started, <c>exit</c> as exited.</summary>
internal sealed class TaskDirectory(string root, string taskId)
{
    internal string Path { get; } = System.IO.Path.Combine(root, taskId);

    internal string TaskId => taskId;

    internal string SpecFile => File("spec");

    internal string RunFile => File("run");

    internal string ExitFile => File("exit");

    internal string LockFile => File("lock");

    /// <summary>The task's <c>/etc/hosts</c>, when it has a network of its own.</summary>
    internal string HostsFile => File("hosts");

    /// <summary>Touched at each change, so that one inotify instance can watch all tasks.</summary>
    internal string MarkerFile => System.IO.Path.Combine(MarkerDirectory(root), taskId);

    internal static string MarkerDirectory(string root) => System.IO.Path.Combine(root, ".changes");

    /// <summary>Rotation uses increasing numbers, so a file is never renamed while being read.</summary>
    internal string LogFile(int number) => File($"log.{number}");

    internal List<int> LogNumbers()
    {
        var numbers = new List<int>();
        try
        {
            foreach (var file in Directory.EnumerateFiles(Path, "log.*"))
                if (int.TryParse(file.AsSpan(file.LastIndexOf('.') + 1), out var number))
                    numbers.Add(number);
        }
        catch (DirectoryNotFoundException)
        {
            return numbers;
        }

        numbers.Sort();
        return numbers;
    }

    internal bool Exists => Directory.Exists(Path);

    internal void TouchMarker()
    {
        Directory.CreateDirectory(MarkerDirectory(root));
        System.IO.File.WriteAllBytes(MarkerFile, []);
    }

    internal static TaskDirectory SiblingOf(TaskDirectory sibling, string taskId) =>
        new(System.IO.Path.GetDirectoryName(sibling.Path) ?? "/", taskId);

    internal static TaskDirectory At(string path) =>
        new(System.IO.Path.GetDirectoryName(path) ?? "/", System.IO.Path.GetFileName(path));

    private string File(string name) => System.IO.Path.Combine(Path, name);
}
