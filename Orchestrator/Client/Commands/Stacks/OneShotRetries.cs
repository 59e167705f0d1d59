using Orchestrator.Client.Commands.Tasks;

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

    /// <summary>Repeats an unchanged migration for a service's new image, if its earlier run proves nothing: the data
    /// may have been restored after a rollback, and the project files that it mounts may have changed.</summary>
    /// <param name="changes">with their images resolved</param>
    public static void AddForNewImages(StackChanges changes)
    {
        var dependents = changes.Services.Where(HasNewImage)
            .SelectMany(change => change.AwaitedJobs, (change, job) => (change, job))
            .ToLookup(pair => pair.job, pair => pair.change);
        foreach (var change in changes.Services.Where(change => dependents.Contains(change.Name)))
        {
            if (change.Current?.Spec.TaskTemplate is not { } stored || HasNewImage(change))
                continue;
            var readsProject = change.Desired.Mounts()
                .Any(mount => changes.ProjectPaths.ContainsKey(mount.Source ?? ""));
            if (readsProject || dependents[change.Name].Any(WasRolledBack))
                change.Desired.TaskTemplate!.ForceUpdate = stored.ForceUpdate + 1;
        }
    }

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
