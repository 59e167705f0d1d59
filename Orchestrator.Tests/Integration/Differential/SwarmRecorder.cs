namespace Orchestrator.Tests.Integration.Differential;

/// <summary>Sends a seed's commands to real Swarm mode, and records the results.</summary>
internal static class SwarmRecorder
{
    /// <summary>Swarm mode does not report when names and routes have reached all nodes.</summary>
    private static readonly TimeSpan StablePeriod = TimeSpan.FromSeconds(1.5);

    /// <param name="count">the number of <c>docker</c> commands whose results will be compared</param>
    public static async Task<List<RecordedStep>> RecordAsync(int seed, int count)
    {
        await using var swarm = await TestedCluster.StartSwarmModeAsync();
        var generator = new CommandGenerator(seed);
        var queued = new Queue<string>(CommandGenerator.Preparation);
        var steps = new List<RecordedStep>();
        var before = await SettleAsync(swarm, "the start");
        while (steps.Count(IsCompared) < count)
        {
            var command = queued.TryDequeue(out var next) ? next : generator.Next(before);
            var result = await swarm.RunAsync(command);
            var after = await SettleAsync(swarm, command);
            var listed = (
                from service in after.Services
                from difference in ListedDifferences.All
                where difference.Applies(new ServiceChange(command, after, before.Service(service.Name), service))
                select (service.Name, difference.Situation)).ToArray();
            // The services that may differ are removed, so that both clusters are equal again.
            if (listed.Length > 0)
                queued.Enqueue($"docker service rm {string.Join(' ', listed.Select(found => found.Name).Distinct())}");
            steps.Add(new RecordedStep(command, result.ExitCode, after.Facts, listed.FirstOrDefault().Situation));
            before = after;
        }
        return steps;
    }

    private static bool IsCompared(RecordedStep step) =>
        step.Listed is null && !step.Command.StartsWith(TestedCluster.Release, StringComparison.Ordinal);

    private static Task<Observation> SettleAsync(TestedCluster swarm, string cause)
    {
        Observation? stable = null;
        long since = 0;
        return Eventually.Get($"a settled Swarm mode after {cause}", swarm.ObserveAsync, seen =>
        {
            if (stable is not { IsSettled: true } || !seen.IsSettled || !seen.Facts.SetEquals(stable.Facts))
                (stable, since) = (seen, TimeProvider.System.GetTimestamp());
            return TimeProvider.System.GetElapsedTime(since) >= StablePeriod;
        }, pauseMs: 250);
    }
}
