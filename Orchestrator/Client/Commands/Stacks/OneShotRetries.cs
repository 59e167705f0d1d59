using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Like Compose, a deployment repeats a failed job that blocks other services, such as a migration.</summary>
internal static class OneShotRetries
{
    /// <summary>Forces a new run by changing the desired specs.</summary>
    public static async Task AddAsync(Invocation run, StackSteps steps, CancellationToken ct)
    {
        var awaited = steps.Services.SelectMany(step => step.AwaitedJobs).ToHashSet(StringComparer.Ordinal);
        foreach (var step in steps.Services.Where(step => awaited.Contains(step.Name)))
            if (step.Before is { } stored && await HasFailedAsync(run, stored, ct))
                step.Wanted.TaskTemplate!.ForceUpdate++;
    }

    private static async Task<bool> HasFailedAsync(Invocation run, ServiceDto service, CancellationToken ct)
    {
        if (service.JobStatus is { } job)
            return job is { NextExecution: null, Runs: [.., { Outcome: "failed" }] };
        // A custom role can deploy without reading tasks.
        var tasks = await OptionalCall.TryAsync(
            () => run.Api.ListTasksAsync([new("service", service.Id), new("_up-to-date", "true")], ct),
            e => e.Status == 403);
        return tasks?.MaxBy(task => task.CreatedAt)?.Status.State is "failed" or "rejected";
    }
}
