using System.Globalization;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>The local port of a socket in a task's network namespace.</summary>
public sealed record TaskPort(TaskId Task, int Number, bool IsTcp)
{
    /// <summary>Searches a process of the task and its descendants for the socket.</summary>
    /// <returns>the path from the root to the process that has the socket; empty if none has it</returns>
    internal ImmutableArray<int> FindHolder(int root)
    {
        Queue<ImmutableArray<int>> paths = new([ImmutableArray.Create(root)]);
        while (paths.TryDequeue(out var path))
        {
            if (IsHeldBy(path[^1]))
                return path;
            foreach (var child in ProcFiles.Children(path[^1]))
                paths.Enqueue(path.Add(child));
        }
        return [];
    }

    private bool IsHeldBy(int pid)
    {
        var sockets = FileErrors.OrElse(() => Directory.GetFileSystemEntries($"/proc/{pid}/fd"), [])
            .Select(ProcFiles.LinkTarget).Where(link => link?.StartsWith("socket:", StringComparison.Ordinal) == true)
            .ToHashSet(StringComparer.Ordinal);
        if (sockets.Count == 0)
            return false;
        var table = $"/proc/{pid}/net/{(IsTcp ? "tcp" : "udp")}";
        var suffix = $":{Number.ToString("X4", CultureInfo.InvariantCulture)}";
        return (ProcFiles.TryRead(table) + ProcFiles.TryRead(table + "6")).Split('\n')
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Any(fields => fields is [_, var local, _, _, _, _, _, _, _, var inode, ..]
                && local.EndsWith(suffix, StringComparison.Ordinal) && sockets.Contains($"socket:[{inode}]"));
    }
}
