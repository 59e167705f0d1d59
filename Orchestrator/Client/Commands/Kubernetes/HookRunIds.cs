namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Decides which Helm hooks run. A hook's job runs whenever its run ID, a container label, changes. The ID is
/// kept if the job was already started for this release and has not failed, unless <c>rerunsAll</c> is set.</summary>
/// <param name="releaseId">"install", or for an upgrade the digest of the manifests</param>
internal sealed class HookRunIds(Dictionary<string, ServiceDto> deployed, string releaseId, bool rerunsAll)
{
    public const string Label = "com.swarmnet.manifest.run";

    public string Of(string jobName)
    {
        var job = deployed.GetValueOrDefault(jobName);
        return IsUpToDate(jobName) ? RunIdOf(job) : $"{releaseId}.{(job?.JobStatus?.JobIteration.Index ?? 0) + 1}";
    }

    public bool IsUpToDate(string jobName)
    {
        var job = deployed.GetValueOrDefault(jobName);
        return !rerunsAll && RunIdOf(job).StartsWith(releaseId, StringComparison.Ordinal) && OutcomeOf(job) != "failed";
    }

    public static string? OutcomeOf(ServiceDto? job) => job?.JobStatus?.Runs is [.., var last] ? last.Outcome : null;

    private static string RunIdOf(ServiceDto? job) =>
        job?.Spec.TaskTemplate?.ContainerSpec?.Labels?.GetValueOrDefault(Label) ?? "";
}
