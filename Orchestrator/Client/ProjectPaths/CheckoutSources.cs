using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Chooses between a path's earlier folder and that of this checkout. If <c>./data</c> was deployed as
/// <c>/srv/shop/data</c>, a deployment from <c>/tmp/shop</c> still mounts that folder. Single use.</summary>
/// <param name="earlier">from <see cref="EarlierFolders"/></param>
internal sealed class CheckoutSources(Invocation cli, List<BoundPathDto> earlier)
{
    /// <summary>The paths with data in both checkouts. Only the user knows which is current.</summary>
    private readonly Dictionary<string, (string Deployed, string Copy)> _conflicts = [];

    /// <exception cref="CliException">it is unclear which of two folders a service must write to</exception>
    public async Task<StackPlan> ApplyAsync(StackPlan plan, CancellationToken ct)
    {
        // With volume failover, every node is expected to have the files of this checkout.
        var mounts = plan.Services.Where(service => !ServiceOptions.VolumeFailover.Read(service.Spec.Labels))
            .SelectMany(service => service.Spec.Mounts()).ToLookup(mount => mount.Source);
        var written = plan.ProjectPaths.Where(pair => mounts[pair.Key].Any(mount => !mount.ReadOnly))
            .Select(pair => pair.Value).Concat(
                from path in earlier
                where path.Writable && plan.Services.All(service => service.Spec.Name != path.Service)
                select path.Name).OrderBy(PathNames.DepthOf).ToList();
        List<string> warnings = [], moved = [];
        foreach (var (source, name) in plan.ProjectPaths.Where(pair => mounts.Contains(pair.Key)))
        {
            if (earlier.Where(path => PathNames.Overlap(path.Name, name))
                .MinBy(path => (path.Name != name, IsInside(path), path.Volume is null)) is not { } old)
                continue;
            if (old is { Volume: not null, Local: false } && IsInside(old))
                throw new CliException(
                    ExitCode.Conflict, $"only {old.Name} has moved to node {old.Node}, and not the rest of {name}, so "
                    + "nothing was sent", null, $"Mount {old.Name} instead, or first move it back to the node that "
                    + $"has {name}: swarmnet volume move {old.Volume} NODE");
            // A path inside a written folder shows that folder's data, even if it is mounted read-only.
            var folder = written.Find(outer => PathLayout.IsAtOrBelow(name, outer));
            var (from, to) = (SourceOf(folder ?? name, old.Name, old.Source), SourceOf(folder ?? name, name, source));
            if (old.Volume is not null && !IsInside(old))
                moved.Add($"{name} -> volume {old.Volume} on node {old.Node}" + (
                    folder == name && StatOf(source)?.Kind == PathKind.File ? " (add :ro to upload it)" : ""));
            if (from == to || (old.Volume is null && await MaySwitchAsync(old, from, to, folder, ct)))
                continue;
            var kept = SourceOf(name, old.Name, old.Source);
            if (old.Volume is null)
                warnings.Add($"{name} stays at {kept} on {(old.Node.Length == 0 ? "its node" : $"node {old.Node}")}. "
                    + $"To use {source} instead, move the data there and deploy on that node.");
            foreach (var mount in mounts[source])
                mount.Source = kept;
            plan = plan.WithBackupOf(source, PathNames.OfHostPath(kept), kept) with
            {
                ProjectPaths = plan.ProjectPaths.Remove(source).SetItem(kept, name),
                LocalFolders = plan.LocalFolders.Remove(source), // so that no folder is created there
            };

            bool IsInside(BoundPathDto path) => PathLayout.IsBelow(path.Name, name);
        }
        if (_conflicts.Count > 0)
            throw Refusal(plan.Folder);
        if (moved.Count > 0)
            cli.Error.WriteLine(string.Join("\n  ", moved.Prepend("These paths have moved, and get no local files:")));
        cli.Warn(warnings);
        return plan;
    }

    /// <summary>Locates a path by a nested one: if ./a/b is /srv/shop/a/b, then ./a is /srv/shop/a.</summary>
    private static string SourceOf(string name, string knownName, string knownSource) => StackPaths.Normalize(
        Path.Join(knownSource, Path.GetRelativePath(StackPaths.Normalize(knownName), StackPaths.Normalize(name))));

    /// <param name="written">the path's name if tasks write to it; otherwise null</param>
    private async Task<bool> MaySwitchAsync(
        BoundPathDto old, string from, string to, string? written, CancellationToken ct)
    {
        // This host can judge only its own files. A path that is bound to no node may be on this one.
        if (!cli.IsOnNode || (!old.Local && old.Node.Length > 0))
            return false;
        if (from.IndexOf("{{", StringComparison.Ordinal) is >= 0 and var template) // one folder for each task
            return old.Local && !HasData(Path.GetDirectoryName(from[..(template + 1)])!);
        if (StatOf(from)?.Inode is { } inode && inode == StatOf(to)?.Inode) // releases often link to one data folder
            return true;
        // The nodes also see a folder that this user cannot enter.
        if (written is null || !(HasData(from) || (!(old.Local && cli.Context.PathExists(from))
            && (await cli.Api.FindPathsAsync([from], ct)).Nodes.Any(node => old.Node.Length == 0 || node == old.Node))))
            return HasData(to) || (old.Local && !cli.Context.PathExists(from));
        if (!HasData(to))
            return false;
        if (await cli.Api.FindPathsAsync([from], ct, changes: true) is { IsUnchanged: true })  // such as old code
            return true;
        _conflicts[written] = (from, to);
        return false;
    }

    private FileStat? StatOf(string path) => FileErrors.OrElse(() => cli.Context.Stat(path, true), null);

    /// <summary>Placeholder files, which only keep an empty folder in version control, do not count as data.</summary>
    private bool HasData(string path) => FileErrors.OrElse(
        () => cli.Context.ListFolder(path)?.All(LocalTree.IsPlaceholder) is { } isEmpty
            ? !isEmpty
            : cli.Context.PathExists(path),
        fallback: true); // a database makes its folder private

    private CliException Refusal(string project)
    {
        var root = _conflicts.Values.FirstOrDefault(item => PathLayout.IsAtOrBelow(project, item.Copy));
        var keep = root.Copy is null
            ? $"run this, and deploy again: {SetAside(_conflicts.Values.Select(item => item.Copy))}"
            : $"deploy from {SourceOf(project, root.Copy, root.Deployed)}";
        return new(
            ExitCode.Conflict, "this project and the deployed one both have data, so nothing was sent",
            string.Join('\n', _conflicts.Select(
                item => $"{item.Key} is deployed as {item.Value.Deployed}, and is {item.Value.Copy} here")),
            $"To keep the deployed data, {keep}\n"
                + "To switch to this project's data, which lacks what was written after it was copied, run this, and "
                + $"deploy again: {SetAside(_conflicts.Values.Select(item => item.Deployed))}\n"
                + "If no task writes to a path, mount it with :ro.");
    }

    /// <summary>A command that renames the paths, and deletes nothing.</summary>
    private string SetAside(IEnumerable<string> paths) => string.Join(" && ",
        from path in paths
        let free = Enumerable.InfiniteSequence(1, 1).Select(number => $"{path}.unused{(number > 1 ? number : "")}")
            .First(target => !cli.Context.PathExists(target))
        select $"mv {ShellWords.Quote(path)} {ShellWords.Quote(free)}");
}
