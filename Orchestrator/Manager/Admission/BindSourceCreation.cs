using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Decides which of the sources in the label <see cref="LabelNames.CreateSources"/> a node may create. A
/// system path is always created. A path that may hold data is created only if the cluster has no such data, because
/// an empty folder must not stand in for another node's files or for a missing disk. Pure.</summary>
/// <remarks>A deployed mount keeps its decision: a change would replace the tasks, and data that has vanished since
/// then is likely to be on a missing disk.</remarks>
/// <param name="stored">null for a new service</param>
internal sealed class BindSourceCreation(StateSnapshot state, ServiceSpec spec, Service? stored)
{
    private readonly string[] _listed = ListedIn(spec);

    /// <summary>The paths whose <see cref="PathFacts"/> the decision needs.</summary>
    public IEnumerable<string> ToExamine => spec.Template.AllMounts().Where(IsRequested).Select(mount => mount.Source)
        .Where(IsUndecided).Select(MountSources.Normalize).Where(path => !IsSafeToCreate(path)).Distinct();

    /// <param name="facts">by normalized path; a path without facts is not created if it may hold data</param>
    public ServiceSpec Apply(IReadOnlyDictionary<string, PathFacts> facts) => _listed is [""] ? spec : spec with
    {
        Template = spec.Template.MapContainers(container => container with
        {
            Mounts = [.. container.Mounts.Select(mount => IsRequested(mount) ? Decide(mount, facts) : mount)],
        }),
    };

    private static string[] ListedIn(ServiceSpec service) =>
        service.Labels.GetValueOrDefault(LabelNames.CreateSources, "").Split(':');

    /// <summary>Removable disks are mounted below a system path.</summary>
    private static bool IsSafeToCreate(string path) =>
        !MountContents.IsData(path) && !MountSources.IsWithin(path, "/run/media");

    private bool IsRequested(Mount mount) =>
        mount is { Type: MountType.Bind, Source: ['/', ..], Bind: not { CreateMountpoint: true } }
        && _listed.Contains(mount.Source);

    private Mount Decide(Mount mount, IReadOnlyDictionary<string, PathFacts> facts)
    {
        var path = MountSources.Normalize(mount.Source);
        var isCreated = WasCreated(mount.Source) || (IsUndecided(mount.Source)
            && (IsSafeToCreate(path) || HasNoData(path, facts.GetValueOrDefault(path))));
        return isCreated ? mount with { Bind = (mount.Bind ?? new()) with { CreateMountpoint = true } } : mount;
    }

    private bool WasCreated(string source) =>
        DeployedMountsOf(source).Any(mount => mount.Bind is { CreateMountpoint: true });

    private IEnumerable<Mount> DeployedMountsOf(string source) =>
        (stored?.Spec.Template.AllMounts() ?? []).Where(mount => mount.Source == source);

    /// <summary>The mount is new, or it has kept a task from starting before it was listed. Only the records of a
    /// service with safe defaults still show that it has had data once its task history has only rejections.</summary>
    private bool IsUndecided(string source)
    {
        if (stored is null || !DeployedMountsOf(source).Any())
            return true;
        var (path, tasks) = (MountSources.Normalize(source), state.TasksOf(stored.Id).Values);
        return tasks.Any(task => task.Status.CannotMount(path)) && (IsSafeToCreate(path)
            || (stored.Spec.HasSafeDefaults && !ListedIn(stored.Spec).Contains(source)
                && !tasks.Any(VolumeMounts.HasRun)));
    }

    /// <summary>A record shows that a task has used the path, even if its service was removed.</summary>
    private bool HasNoData(string path, PathFacts? facts) =>
        facts is { MayBeLocal: true } && facts.Reports.Count == state.Nodes.Count
        && !facts.Reports.Values.Any(report => report.HasAll)
        && !PathCopies.Around(state, spec.Namespace, path).Any(copy => copy.IsCreated);
}
