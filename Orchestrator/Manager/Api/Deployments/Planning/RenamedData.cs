using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Checks the effect on data when a Compose file renames a service, or changes a volume. Pure.</summary>
internal static class RenamedData
{
    /// <exception cref="ApiException">a service would run twice on the same data, which corrupts a database</exception>
    public static void Check(StackChanges changes)
    {
        var warnings = changes.Warnings;
        warnings.AddRange(changes.Services.SelectMany(AbandonedVolumeWarnings));
        var orphans = OrphansByMount(changes);
        var shared =
            from change in changes.Services
            where change.Current is null && IsLongRunning(change.Desired) // a new service
            from mount in DataMountsOf(change.Desired)
            from old in orphans[mount]
            select new { New = change.Desired, Old = old, mount.Source };
        foreach (var pair in shared.DistinctBy(pair => (pair.New.Name, pair.Old.Name)))
        {
            var isDisabled = changes.Desired.DisabledServices.Contains(pair.Old.Name!);
            var problem = $"service {pair.Old.Name} is {(isDisabled ? "not enabled" : "not in the files")}, but would "
                + $"keep writing to {pair.Source} beside {pair.New.Name}";
            var fix = isDisabled
                ? $"Enable its profile too, or first run: swarmnet service rm {pair.Old.Name}"
                : "If you renamed the service, add --prune. To run both, list both in the files.";
            // The same program on the same data is most likely a rename. A different program may share data on purpose.
            if (ProgramOf(pair.Old).SequenceEqual(ProgramOf(pair.New)))
                throw changes.Refusal(StatusCodes.Status409Conflict, problem, [], fix);
            warnings.Add($"{problem}. If you renamed it, run: swarmnet service rm {pair.Old.Name}");
        }
    }

    /// <summary>Orphans, as in Docker Compose, are deployed services that the files do not enable.</summary>
    /// <remarks>Omits the orphans that this deployment prunes.</remarks>
    private static ILookup<(string Source, string Target), ServiceSpecDto> OrphansByMount(StackChanges changes) =>
        changes.Deployed.ExceptBy(changes.AllServices.Select(change => change.Name), service => service.Spec.Name)
            .Where(orphan => !changes.Removes(StackChangeDto.Service, orphan.Spec.Name))
            .Select(orphan => ServiceSpecMapper.ToDto(changes.State.ScaledSpecOf(orphan))).Where(IsLongRunning)
            .SelectMany(DataMountsOf, (spec, mount) => (spec, mount)).ToLookup(pair => pair.mount, pair => pair.spec);

    private static IEnumerable<string> AbandonedVolumeWarnings(ServiceChange change) =>
        from old in change.Current?.Mounts() ?? []
        where old is { Type: "volume", ReadOnly: false, Source.Length: > 0 }
            && change.Desired.Mounts().All(mount => mount.Source != old.Source)
        from mount in DataMountsOf(change.Desired)
        where mount.Target == old.Target?.TrimEnd('/')
        select $"service {change.Name} now mounts {mount.Source} at {mount.Target}: the data in volume {old.Source} is "
            + "kept, but not copied";

    private static bool IsLongRunning(ServiceSpecDto spec) => !spec.IsJob() && spec.Mode?.Replicated?.Replicas != 0;

    /// <summary>Writable mounts, except sockets, configuration, and sources that expand per service.</summary>
    private static IEnumerable<(string Source, string Target)> DataMountsOf(ServiceSpecDto spec) =>
        from mount in spec.Mounts()
        where mount is { ReadOnly: false, Source.Length: > 0 }
            && !mount.Source.Contains(".Service.", StringComparison.Ordinal)
            && !mount.Source.EndsWith(".sock", StringComparison.Ordinal)
            && !MountTargets.IsConfiguration(mount.Target!)
        select (mount.Source!.TrimEnd('/'), mount.Target!.TrimEnd('/'));

    /// <summary>The settings that a mere rename leaves unchanged.</summary>
    private static IEnumerable<string> ProgramOf(ServiceSpecDto spec)
    {
        var container = spec.TaskTemplate!.ContainerSpec!;
        var image = spec.Labels?.GetValueOrDefault(StackLabels.Image) ?? container.Image; // builds have other names
        return
        [
            image?.Split('@')[0] ?? "", .. container.Command ?? [], .. container.Args ?? [],
            .. container.Env ?? [], .. spec.TaskTemplate.Placement?.Constraints ?? [],
        ];
    }
}
