using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>The entries that a walk sees. A host path is walked from its parent folder, and looks like a managed copy:
/// it is the only entry, with the name <see cref="PathPlace.Content"/>.</summary>
/// <param name="only">the path's name in its parent; null to see all entries</param>
/// <param name="leftOut">the folders that look empty, relative to the path</param>
internal sealed class TreeView(string? only, IEnumerable<string> leftOut)
{
    private readonly HashSet<string> _leftOut = [.. leftOut.Select(path => AsName($"{PathPlace.Content}/{path}"))];

    public static TreeView Whole { get; } = new(null, []);

    /// <param name="path">of the directory, from the root</param>
    public List<string> List(SafeFileHandle directory, List<string> path)
    {
        if (only is not null && path.Count == 0)
            return [PathPlace.Content];
        return _leftOut.Count > 0 && _leftOut.Contains(string.Join('/', path)) ? [] : TreeSyscalls.List(directory);
    }

    /// <param name="path">of the entry, from the root</param>
    /// <returns>null if it has vanished</returns>
    public SafeFileHandle? Find(SafeFileHandle directory, List<string> path) => only is not null && path.Count == 1
        ? TreeSyscalls.Find(directory, AsName(only)) ?? throw new IOException("it has vanished")
        : TreeSyscalls.Find(directory, path[^1]);

    private static string AsName(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));
}
