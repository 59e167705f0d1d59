namespace Orchestrator.Core.Options;

/// <summary>Orders the writes of deployments and rollbacks. Pure.</summary>
public static class WritePrerequisites
{
    /// <summary>The objects that must be written before a service. Otherwise it would get the wrong version of a secret
    /// or config, or a job's previous run would satisfy its dependency on that job.</summary>
    /// <returns>each object's kind, as permissions name it, and its name</returns>
    public static IEnumerable<(string Kind, string Name)> OfService(
        IReadOnlyDictionary<string, string>? labels, IEnumerable<string> secrets, IEnumerable<string> configs) =>
    [
        .. secrets.Select(name => ("secret", name)), .. configs.Select(name => ("config", name)),
        .. AwaitedJobs(labels).Select(name => ("service", name)),
    ];

    /// <summary>The services that must complete first.</summary>
    public static IEnumerable<string> AwaitedJobs(IReadOnlyDictionary<string, string>? labels) =>
        ServiceOptions.DependsOn.Read(labels).Where(after => after.Condition == StartCondition.Completed)
            .Select(job => job.Service);
}
