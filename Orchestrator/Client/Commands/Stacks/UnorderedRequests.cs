namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Sends the requests of a <see cref="StepwiseDeployment"/> that no manager has put in order.</summary>
internal static class UnorderedRequests
{
    /// <summary>A service that conflicts is retried after the others, and again after pruning.</summary>
    public static async Task SendAsync(IReadOnlyList<StackRequest> requests, Func<StackRequest, Task> send)
    {
        var phases = requests.ToLookup(request => request.Phase);
        var pending = phases[DeploymentPhases.Change].ToList();
        await RetryWhileProgressingAsync(pending, send, throwOnConflict: !phases.Contains(DeploymentPhases.Prune));
        foreach (var request in phases[DeploymentPhases.Prune])
            await send(request);
        await RetryWhileProgressingAsync(pending, send, throwOnConflict: true);
        foreach (var request in phases[DeploymentPhases.Finish])
            await send(request);
    }

    private static async Task RetryWhileProgressingAsync(
        List<StackRequest> pending, Func<StackRequest, Task> send, bool throwOnConflict)
    {
        CliException? conflict = null;
        int pendingBefore;
        do
        {
            pendingBefore = pending.Count;
            foreach (var request in pending.ToList())
            {
                if (request.Prerequisites.Any(pending.Contains))
                    continue;
                try
                {
                    await send(request);
                    pending.Remove(request);
                }
                catch (CliException e) when (request.Body is ServiceSpecDto
                    && e is { ExitCode: ExitCode.Conflict, Code: not ErrorCodes.VersionConflict })
                {
                    conflict = e;
                }
            }
        }
        while (pending.Count < pendingBefore);
        if (throwOnConflict && pending.Count > 0)
            throw conflict!; // only a conflict leaves requests pending
    }
}
