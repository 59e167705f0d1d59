using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Like Compose, a deployment repeats a failed job that blocks other services, such as a migration.</summary>
internal static class OneShotRetries
{
    /// <summary>Forces a new run by changing the desired specs.</summary>
    public static async Task AddAsync(Invocation cli, StackChanges changes, CancellationToken ct)
    {
        var awaited = changes.Services.SelectMany(change => change.AwaitedJobs).ToHashSet(StringComparer.Ordinal);
        foreach (var change in changes.Services.Where(change => awaited.Contains(change.Name)))
            if (change.Current is { } stored && await HasFailedAsync(cli, stored, ct))
                change.Desired.TaskTemplate!.ForceUpdate++;
    }

    /// <summary>Repeats an unchanged migration whose earlier run proves nothing: its files may have changed, or the
    /// data may have been restored after a rollback.</summary>
    /// <param name="changes">with their images resolved</param>
    public static void AddForNewInputs(StackChanges changes)
    {
        var dependents = changes.Services.SelectMany(change => change.AwaitedJobs, (change, job) => (change, job))
            .ToLookup(pair => pair.job, pair => pair.change);
        foreach (var change in changes.Services.Where(change => dependents.Contains(change.Name)))
        {
            if (change.Current?.Spec.TaskTemplate is not { } stored || HasNewImage(change))
                continue;
            var readsProject = change.Desired.Mounts()
                .Any(mount => changes.ProjectPaths.ContainsKey(mount.Source ?? ""));
            var isNeeded = dependents[change.Name].Where(HasNewImage)
                .Any(dependent => readsProject || WasRolledBack(dependent) || ImageOf(dependent) == ImageOf(change));
            if (isNeeded || HasNewConfig(change, changes) || HasNewDatabase(change, changes))
                change.Desired.TaskTemplate!.ForceUpdate = stored.ForceUpdate + 1;
        }
    }

    /// <summary>A new version of a config repeats no one-shot by itself, but may be the migration's SQL.</summary>
    private static bool HasNewConfig(ServiceChange job, StackChanges changes) =>
        job.Current!.JobStatus?.NextExecution is null
        && (job.Desired.TaskTemplate!.ContainerSpec!.Configs ?? []).Any(used =>
            changes.Configs.Any(config => config.Kind != FileChangeKind.None && config.Name == used.ConfigName));

    /// <summary>A dependency that is created again, or gets another volume, may start empty.</summary>
    private static bool HasNewDatabase(ServiceChange job, StackChanges changes) =>
        ServiceOptions.DependsOn.Read(job.Desired.Labels).Any(dependency => changes.Services.Any(other =>
            other.Name == dependency.Service && VolumesOf(other.Desired).Except(VolumesOf(other.Current?.Spec)).Any()));

    private static IEnumerable<string?> VolumesOf(ServiceSpecDto? spec) =>
        (spec?.Mounts() ?? []).Where(mount => mount.Type == "volume").Select(mount => mount.Source);

    /// <summary>The digest, if there is one: services that are built from one source differ only in the name.</summary>
    private static string? ImageOf(ServiceChange change) =>
        change.Desired.TaskTemplate!.ContainerSpec!.Image?.Split('@')[^1];

    private static bool HasNewImage(ServiceChange change) => change.Current is { } stored
        && stored.Spec.TaskTemplate?.ContainerSpec?.Image != change.Desired.TaskTemplate!.ContainerSpec!.Image;

    // An automatic rollback is left out: it follows a failed update, and nobody restores data for it.
    private static bool WasRolledBack(ServiceChange change) =>
        change.Current is { UpdateStatus.State: "rollback_started" or "rollback_completed", PreviousSpec: not null };

    private static async Task<bool> HasFailedAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        if (service.JobStatus is { } job)
            return job is { NextExecution: null, Runs: [.., { Outcome: "failed" }] };
        // A custom role can deploy without reading tasks.
        var tasks = await OptionalCall.TryAsync(
            () => cli.Api.ListTasksAsync([new("service", service.Id), new("_up-to-date", "true")], ct),
            e => e.Status == 403);
        return tasks?.MaxBy(task => task.CreatedAt)?.Status.State is "failed" or "rejected";
    }
}
