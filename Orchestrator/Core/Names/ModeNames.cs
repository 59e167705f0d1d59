namespace Orchestrator.Core.Names;

public static class ModeNames
{
    public const string Replicated = "replicated";
    public const string Global = "global";
    public const string ReplicatedJob = "replicated-job";
    public const string GlobalJob = "global-job";

    public static readonly string[] All = [Replicated, Global, ReplicatedJob, GlobalJob];
}
