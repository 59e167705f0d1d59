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
