using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Keeps the data of relative bind mounts when the Compose file moves. Such a mount is deployed as a volume
/// that is named after the relative path. After a move, <c>./data</c> becomes <c>../data</c> or <c>./app/data</c>,
/// which would select a new, empty volume. The plan therefore continues to use the old path.</summary>
internal static class MovedPaths
{
    /// <exception cref="CliException">the data may be in an unmounted volume named after an old path</exception>
    public static StackPlan KeepOldPaths(Invocation cli, StackPlan plan, DeployedPaths deployed)
    {
        var plannedPaths = plan.ProjectPaths.Values.ToHashSet(); // relative to the Compose file
        // A path has moved if the same mount was deployed with a similar path, which the plan no longer uses.
        var moves = (
            from service in plan.Services
            from mount in service.Spec.Mounts()
            let newPath = plan.ProjectPaths.GetValueOrDefault(mount.Source ?? "")
            let oldPath = deployed.VolumePathAt(service.Spec.Name!, mount.Target!)
            where newPath is not null && oldPath is not null && HaveSameSuffix(newPath, oldPath)
            where !plannedPaths.Contains(oldPath) && !deployed.HasVolumeForPath(newPath)
            select (New: newPath, Old: oldPath)).Distinct().ToList();
        foreach (var (newPath, oldPath) in moves)
            cli.Error.WriteLine($"{newPath} was {oldPath}, and keeps the data of that path.");
        var keptPaths = plan.ProjectPaths.Select(path => KeyValuePair.Create(path.Key, KeptPathOf(path.Value)));
        plan = plan with { ProjectPaths = plan.ProjectPaths.SetItems(keptPaths) };
        RequireNoFormerVolume(plan, deployed);
        return plan;

        string KeptPathOf(string path) =>
            moves.Select(move => OldPathOf(path, move)).FirstOrDefault(kept => kept is not null) ?? path;
    }

    /// <summary>Fails if a path would get an empty volume while an unmounted volume may have its old data.</summary>
    private static void RequireNoFormerVolume(StackPlan plan, DeployedPaths deployed)
    {
        var plannedPaths = plan.ProjectPaths.Values.ToHashSet();
        var newPaths = plannedPaths
            .Where(path => !deployed.MountsUploadOrVolume(path) && deployed.OverlappingVolumePaths([path]).Count == 0);
        foreach (var path in newPaths)
        {
            string[] formerPrefixes = ["./", "./../", "./../../"]; // as seen from up to two folders deeper
            var former = formerPrefixes.Select(prefix => prefix + TrimLeadingDots(path))
                .Concat(deployed.PathsOfRemovedStack.Where(other => HaveSameSuffix(path, other)))
                .FirstOrDefault(other => !plannedPaths.Contains(other) && deployed.HasVolumeForPath(other));
            if (former is not null)
                throw new CliException(
                    ExitCode.Conflict,
                    $"{path} would start without the data in volume {deployed.VolumeOf(former)}, so nothing was sent",
                    null, "If you moved the Compose file, mount that volume with \"external: true\". To start without "
                    + $"its data, first run: swarmnet volume rm {deployed.VolumeOf(former)}");
        }
    }

    /// <returns>the path before the move; null if it is not the moved path, a descendant or an ancestor of it</returns>
    private static string? OldPathOf(string path, (string New, string Old) move)
    {
        if (PathNames.RelativePath(outer: move.New, inner: path) is { } subpath)
        {
            var oldFolder = move.Old == PathNames.ProjectRoot ? "." : move.Old;
            return subpath.Length == 0 ? move.Old : Path.Join(oldFolder, subpath);
        }
        // An ancestor: if ./app/data/db was ./data/db, then ./app/data was ./data. The suffix is "db" in both.
        if (PathNames.RelativePath(outer: path, inner: move.New) is not { } suffix)
            return null;
        return PathNames.WithParents(move.Old)
            .FirstOrDefault(oldAncestor => PathNames.RelativePath(outer: oldAncestor, inner: move.Old) == suffix);
    }

    private static bool HaveSameSuffix(string path, string other)
    {
        var (x, y) = ($"/{TrimLeadingDots(path)}", $"/{TrimLeadingDots(other)}");
        return x.EndsWith(y, StringComparison.Ordinal) || y.EndsWith(x, StringComparison.Ordinal);
    }

    private static string TrimLeadingDots(string path) =>
        string.Join('/', path.Split('/').SkipWhile(part => part is "." or ".."));
}
