using Orchestrator.Client.Commands.Volumes;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Compares the folder that services write to with its counterpart in the checkout that is being deployed.
/// If both have data, only the user knows which is current. The CLI must run on a node.</summary>
/// <param name="project">the folder of the Compose file</param>
internal sealed class FolderCopies(Invocation cli, string project)
{
    private const int MaxLinks = 40;

    private readonly List<Conflict> _conflicts = [];

    /// <summary>The deployed folders that no task has changed, such as the code of the last release.</summary>
    public HashSet<string> Unchanged { get; } = new(StringComparer.Ordinal);

    /// <summary>Placeholder files, which only keep an empty folder in version control, do not count as data.</summary>
    public bool HasData(string path) => FileErrors.OrElse(
        () => cli.Context.ListFolder(path) is { } names
            ? !names.All(LocalTree.IsPlaceholder)
            : cli.Context.PathExists(path),
        fallback: true); // a database makes its folder private

    /// <summary>Whether a switch to the copy would leave data behind. Notes a conflict if the copy has data.</summary>
    /// <param name="node">the host name of this node if the path is bound to it; empty if it is bound to none</param>
    public async Task<bool> MustKeepAsync(string name, string deployed, string copy, string node, CancellationToken ct)
    {
        if (deployed.IndexOf("{{", StringComparison.Ordinal) is >= 0 and var template) // one folder for each task
            return HasData(Path.GetDirectoryName(deployed[..(template + 1)])!);
        if (RealPathOf(deployed) == RealPathOf(copy) || await WhereIsDataAsync(deployed, node, ct) is not { } where)
            return false;
        if (!HasData(copy) || _conflicts.Exists(other => other.Name == name))
            return true;
        if (Unchanged.Contains(deployed) || await cli.Api.IsPathUnchangedAsync(deployed, ct))
        {
            Unchanged.Add(deployed);
            return false;
        }
        _conflicts.Add(new(name, deployed, copy, where));
        return true;
    }

    /// <exception cref="CliException">a path has data in both checkouts</exception>
    public void RequireNoConflict()
    {
        if (_conflicts.Count == 0)
            return;
        var keep = _conflicts.Find(item => PathLayout.IsAtOrBelow(project, item.Copy)) is { } root
            ? $"deploy from {StackPaths.Normalize(Path.Join(root.Deployed, Path.GetRelativePath(root.Copy, project)))}"
            : $"run this, and deploy again: {SetAside(item => item.Copy)}";
        throw new CliException(
            ExitCode.Conflict, "this project and the deployed one both have data, so nothing was sent",
            string.Join('\n', _conflicts.Select(
                item => $"{item.Name} is deployed as {item.Deployed}{item.Where}, and is {item.Copy} here")),
            $"To keep the deployed data, {keep}\n"
                + "To switch to this project's data, which lacks what was written after it was copied, run this, and "
                + $"deploy again: {SetAside(item => item.Deployed)}\n"
                + "If no task writes to a path, mount it with :ro.");
    }

    /// <returns>the words that name the other nodes with data; empty for this host, and null if none has any</returns>
    private async Task<string?> WhereIsDataAsync(string path, string node, CancellationToken ct)
    {
        if (HasData(path))
            return "";
        if (node.Length > 0 && cli.Context.PathExists(path))
            return null;
        // The path may be on another node, or inside a folder that this user cannot enter.
        var found = await cli.Api.FindPathsAsync([path], ct);
        var nodes = found.Nodes.Where(name => node.Length == 0 || name == node).ToList();
        return nodes.Count == 0 ? null : $" on {string.Join(", ", nodes)}";
    }

    /// <summary>A command that renames the paths, and deletes nothing.</summary>
    private string SetAside(Func<Conflict, string> pathOf) => string.Join(" && ",
        from path in _conflicts.Select(pathOf)
        let free = Enumerable.InfiniteSequence(1, 1).Select(number => $"{path}.unused{(number > 1 ? number : "")}")
            .First(target => !cli.Context.PathExists(target))
        select $"mv {ShellWords.Quote(path)} {ShellWords.Quote(free)}");

    /// <summary>Resolves symbolic links, with which release folders often share one data folder.</summary>
    private string RealPathOf(string path, int links = 0)
    {
        if (Path.GetDirectoryName(path) is not { } parent)
            return path;
        parent = RealPathOf(parent, links);
        path = Path.Join(parent, Path.GetFileName(path));
        return links < MaxLinks && FileErrors.OrElse(() => cli.Context.ReadLink(path), fallback: null) is { } target
            ? RealPathOf(StackPaths.Normalize(Path.Combine(parent, target)), links + 1)
            : path;
    }

    private sealed record Conflict(string Name, string Deployed, string Copy, string Where);
}
