using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Checks the effect on data when a Compose file renames a service, a volume or a path. Pure.</summary>
internal static class RenamedData
{
    /// <returns>warnings</returns>
    /// <exception cref="CliException">a service would run twice on the same data, which corrupts a database</exception>
    public static List<string> Check(StackPlan plan, StackState state, StackSteps steps)
    {
        foreach (var step in steps.Services)
            RequireSamePaths(step);
        var warnings = steps.Services.SelectMany(AbandonedVolumes).ToList();
        var leftovers = (
            from service in steps.Pruning(plan, state).Removed.ExceptBy(steps.Removed.Select(IdOf), IdOf)
            where Runs(service.Spec)
            from mount in DataOf(service.Spec)
            select (mount, service.Spec)).ToLookup(pair => pair.mount, pair => pair.Spec);
        var shared =
            from step in steps.Services
            where step.Before is null && Runs(step.Wanted)
            from mount in DataOf(step.Wanted)
            from old in leftovers[mount]
            select new { New = step.Wanted, Old = old, mount.Source };
        foreach (var pair in shared.DistinctBy(pair => (pair.New.Name, pair.Old.Name)))
        {
            var problem = $"service {pair.Old.Name} is not in the files, but would keep writing to {pair.Source} "
                + $"beside {pair.New.Name}";
            if (ProgramOf(pair.Old).SequenceEqual(ProgramOf(pair.New)))
                throw new CliException(
                    ExitCode.Conflict, $"{problem}, so nothing was sent", null,
                    "If you renamed the service, add --prune. To run both, list both in the files.");
            warnings.Add($"{problem}. If you renamed it, run: swarmnet service rm {pair.Old.Name}");
        }
        return warnings;

        static string IdOf(ServiceDto service) => service.Id;
    }

    /// <summary>A path's volume is named from the Compose file's folder, so a moved file would get an empty one.
    /// </summary>
    private static void RequireSamePaths(ServiceStep step)
    {
        foreach (var old in step.Before?.Spec.Mounts() ?? [])
        {
            var moved = step.Wanted.Mounts().FirstOrDefault(
                mount => mount.Target == old.Target && EndOf(mount) is { } end && end == EndOf(old));
            if (moved is null || old.ReadOnly || step.Wanted.Mounts().Any(mount => mount.Source == old.Source))
                continue;
            throw new CliException(
                ExitCode.Conflict,
                $"service {step.Name} would leave its data in volume {old.Source}, and mount {moved.Source} at "
                + $"{moved.Target}, so nothing was sent", null,
                $"If you moved the Compose file, mount a volume with \"external: true\" and \"name: {old.Source}\" "
                + $"there. To start without the data, first run: swarmnet service rm {step.Name}");
        }

        static string? EndOf(MountDto mount) =>
            mount.VolumeOptions?.Labels?.GetValueOrDefault(UploadNames.PathLabel) is { } name
                ? string.Join('/', name.Split('/').SkipWhile(part => part is "." or ".."))
                : null;
    }

    private static IEnumerable<string> AbandonedVolumes(ServiceStep step) =>
        from old in step.Before?.Spec.Mounts() ?? []
        where old is { Type: "volume", ReadOnly: false, Source.Length: > 0 }
            && step.Wanted.Mounts().All(mount => mount.Source != old.Source)
        from mount in DataOf(step.Wanted)
        where mount.Target == old.Target?.TrimEnd('/')
        select $"service {step.Name} now mounts {mount.Source} at {mount.Target}: the data in volume {old.Source} is "
            + "kept, but not copied";

    private static bool Runs(ServiceSpecDto spec) =>
        spec.Mode is not ({ Replicated.Replicas: 0 } or { ReplicatedJob: not null } or { GlobalJob: not null });

    /// <summary>Without sockets, the host's settings, and templates, which may differ for each service.</summary>
    private static IEnumerable<(string Source, string Target)> DataOf(ServiceSpecDto spec) =>
        from mount in spec.Mounts()
        where mount is { ReadOnly: false, Source.Length: > 0 }
            && !mount.Source.Contains(".Service.", StringComparison.Ordinal)
            && !mount.Source.EndsWith(".sock", StringComparison.Ordinal)
            && !mount.Target!.StartsWith("/etc/", StringComparison.Ordinal)
        select (mount.Source!.TrimEnd('/'), mount.Target!.TrimEnd('/'));

    private static IEnumerable<string> ProgramOf(ServiceSpecDto spec)
    {
        var container = spec.TaskTemplate!.ContainerSpec!;
        return
        [
            ImageChoice.Tagged(container.Image), .. container.Command ?? [], .. container.Args ?? [],
            .. container.Env ?? [], .. spec.TaskTemplate.Placement?.Constraints ?? [],
        ];
    }
}
