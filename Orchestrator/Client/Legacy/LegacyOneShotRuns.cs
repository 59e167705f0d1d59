using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Legacy;

/// <summary>Repeats unchanged one-shots while a manager runs version 0.5 or earlier, and so keeps no records of their
/// runs. A new run is forced by raising the <c>ForceUpdate</c> counter in the desired spec.</summary>
internal static class LegacyOneShotRuns
{
    /// <param name="changes">with their images resolved</param>
    public static async Task ForceAsync(Invocation cli, StackChanges changes, CancellationToken ct)
    {
        if (!changes.Services.Any(change => change.AwaitedJobs.Any())
            || await cli.Api.GetFeaturesAsync(ct) is { ClusterFormat: >= Formats.Version06 })
            return;
        if (!changes.Services.Any(change => change.Desired.Labels?.ContainsKey(WorkloadLabels.Origin) == true))
            await RepeatFailedAsync(cli, changes, ct);
        RepeatForNewInputs(changes);
    }

    /// <summary>Repeats each one-shot whose last run failed, as Docker Compose does.</summary>
    private static async Task RepeatFailedAsync(Invocation cli, StackChanges changes, CancellationToken ct)
    {
        var awaited = changes.Services.SelectMany(change => change.AwaitedJobs).ToHashSet(StringComparer.Ordinal);
        foreach (var change in changes.Services.Where(change => awaited.Contains(change.Name)))
            if (change.Current is { } stored && await HasFailedAsync(cli, stored, ct))
                change.Desired.TaskTemplate!.ForceUpdate++;
    }

    /// <summary>Repeats each one-shot whose input may have changed since its last run, unlike its spec.</summary>
    private static void RepeatForNewInputs(StackChanges changes)
    {
        var dependents = changes.Services.SelectMany(change => change.AwaitedJobs, (change, name) => (change, name))
            .ToLookup(pair => pair.name, pair => pair.change);
        foreach (var oneShot in changes.Services.Where(change => dependents.Contains(change.Name)))
        {
            if (oneShot.Current?.Spec.TaskTemplate is not { } stored || HasNewImage(oneShot))
                continue; // a new one-shot, or one with a new image, runs anyway
            if (dependents[oneShot.Name].Any(dependent => NewImageNeedsRun(dependent, oneShot, changes))
                || HasNewConfig(oneShot, changes) || HasNewDatabase(oneShot, changes))
                oneShot.Desired.TaskTemplate!.ForceUpdate = stored.ForceUpdate + 1;
        }
    }

    /// <summary>Whether the dependent gets a new image, for which the one-shot's last run may not suffice.</summary>
    private static bool NewImageNeedsRun(ServiceChange dependent, ServiceChange oneShot, StackChanges changes)
    {
        if (!HasNewImage(dependent))
            return false;
        // The project's files may have changed together with the image.
        if (oneShot.Desired.Mounts().Any(mount => changes.ProjectPaths.ContainsKey(mount.Source ?? "")))
            return true;
        // After a rollback, the user may have restored the data from before the one-shot's run.
        if (WasRolledBackByUser(dependent))
            return true;
        // The one-shot already has the image that the dependent gets only now.
        return ImageOf(dependent) == ImageOf(oneShot);
    }

    /// <summary>A new version of a config repeats no one-shot by itself, but may be a migration's SQL.</summary>
    private static bool HasNewConfig(ServiceChange oneShot, StackChanges changes)
    {
        if (IsScheduled(oneShot.Current!))
            return false;
        var changed = changes.Configs.Where(config => config.Kind != FileChangeKind.None).Select(config => config.Name);
        return (oneShot.Desired.TaskTemplate!.ContainerSpec!.Configs ?? [])
            .Any(config => changed.Contains(config.ConfigName));
    }

    /// <summary>A dependency that is created again, or gets another volume, may start empty.</summary>
    private static bool HasNewDatabase(ServiceChange oneShot, StackChanges changes) =>
        ServiceOptions.DependsOn.Read(oneShot.Desired.Labels).Any(
            dependency => changes.Services.Any(other => other.Name == dependency.Service && HasNewVolume(other)));

    private static bool HasNewVolume(ServiceChange change) =>
        VolumesOf(change.Desired).Except(VolumesOf(change.Current?.Spec)).Any();

    private static IEnumerable<string?> VolumesOf(ServiceSpecDto? spec) =>
        (spec?.Mounts() ?? []).Where(mount => mount.Type == "volume").Select(mount => mount.Source);

    /// <summary>The digest, if there is one: services that are built from one source differ only in the name.</summary>
    private static string? ImageOf(ServiceChange change) =>
        change.Desired.TaskTemplate!.ContainerSpec!.Image?.Split('@')[^1];

    private static bool HasNewImage(ServiceChange change) => change.Current is { } stored
        && stored.Spec.TaskTemplate?.ContainerSpec?.Image != change.Desired.TaskTemplate!.ContainerSpec!.Image;

    /// <summary>A cron job, which runs at the times of its schedule.</summary>
    private static bool IsScheduled(ServiceDto service) => service.JobStatus?.NextExecution is not null;

    /// <summary>The automatic rollback of a failed update clears PreviousSpec. Nobody restores data for it.</summary>
    private static bool WasRolledBackByUser(ServiceChange change) =>
        change.Current is { UpdateStatus.State: "rollback_started" or "rollback_completed", PreviousSpec: not null };

    private static async Task<bool> HasFailedAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        if (service.JobStatus is { } job)
            return !IsScheduled(service) && job.Runs is [.., { Outcome: "failed" }];
        // A custom role can deploy without reading tasks.
        var tasks = await OptionalCall.TryAsync(
            () => cli.Api.ListTasksAsync([new("service", service.Id), new("_up-to-date", "true")], ct),
            e => e.Status == 403);
        return tasks?.MaxBy(task => task.CreatedAt)?.Status.State is "failed" or "rejected";
    }
}
