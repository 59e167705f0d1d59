using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>
/// Keeps the data of relative bind mounts when the Compose file moves. Such a mount is deployed as a volume that is
/// named after the relative path. After a move, <c>./data</c> becomes <c>../data</c> or <c>./app/data</c>, which would
/// select a new, empty volume. The plan therefore continues to use the old path.
/// </summary>
internal static class MovedPaths
{
    /// <exception cref="CliException">the data may be in an unmounted volume named after an old path</exception>
    public static StackPlan KeepOldPaths(Invocation cli, StackPlan plan, DeployedPaths deployed)
    {
        var plannedPaths = plan.ProjectPaths.Values.ToHashSet();
        // A path has moved if the same mount was deployed with a similar path, which the plan no longer uses.
        var moves = (
            from service in plan.Services
            from mount in service.Spec.Mounts()
            let name = plan.ProjectPaths.GetValueOrDefault(mount.Source ?? "")
            let old = deployed.VolumePathAt(service.Spec.Name!, mount.Target!)
            where name is not null && old is not null && !plannedPaths.Contains(old) && HaveSameSuffix(name, old)
                && !deployed.HasVolumeForPath(name)
            select (Name: name, Old: old)).Distinct().ToList();
        foreach (var (name, old) in moves)
            cli.Error.WriteLine($"{name} was {old}, and keeps the data of that path.");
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
            .Where(path => !deployed.IsInUse(path) && deployed.OverlappingVolumePaths([path]).Count == 0);
        foreach (var name in newPaths)
        {
            string[] formerPrefixes = ["./", "./../", "./../../"];
            var former = formerPrefixes.Select(prefix => prefix + TrimLeadingDots(name))
                .Concat(deployed.PathsOfRemovedStack.Where(other => HaveSameSuffix(name, other)))
                .FirstOrDefault(other => !plannedPaths.Contains(other) && deployed.HasVolumeForPath(other));
            if (former is not null)
                throw new CliException(
                    ExitCode.Conflict,
                    $"{name} would start without the data in volume {deployed.VolumeOf(former)}, so nothing was sent",
                    null, "If you moved the Compose file, mount that volume with \"external: true\". To start without "
                    + $"its data, first run: swarmnet volume rm {deployed.VolumeOf(former)}");
        }
    }

    /// <returns>the path before the move; null if it is not the moved path, a descendant or an ancestor of it</returns>
    private static string? OldPathOf(string name, (string Name, string Old) move)
    {
        if (PathNames.RelativePath(move.Name, name) is { } inside)
        {
            var oldFolder = move.Old == PathNames.ProjectRoot ? "." : move.Old;
            return inside.Length == 0 ? move.Old : Path.Join(oldFolder, inside);
        }
        if (PathNames.RelativePath(name, move.Name) is not { } below)
            return null;
        return PathNames.WithParents(move.Old)
            .FirstOrDefault(parent => PathNames.RelativePath(parent, move.Old) == below);
    }

    private static bool HaveSameSuffix(string name, string other)
    {
        var (x, y) = ($"/{TrimLeadingDots(name)}", $"/{TrimLeadingDots(other)}");
        return x.EndsWith(y, StringComparison.Ordinal) || y.EndsWith(x, StringComparison.Ordinal);
    }

    private static string TrimLeadingDots(string name) =>
        string.Join('/', name.Split('/').SkipWhile(part => part is "." or ".."));
}
