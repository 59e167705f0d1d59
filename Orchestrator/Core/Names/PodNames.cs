namespace Orchestrator.Core.Names;

/// <summary>Reserved names that carry pod features through fields which Docker clients preserve.</summary>
public static class PodNames
{
    public const string Main = "main";

    /// <summary>The volume driver of scratch volumes. They start empty with mode 0777, last as long as the task, and
    /// are shared by its containers that mount the same source.</summary>
    public const string ScratchDriver = "swarmnet.scratch";

    /// <summary>Driver option: <c>disk</c> (default) or <c>memory</c>.</summary>
    public const string ScratchMedium = "medium";

    /// <summary>Driver option: the limit in bytes of a scratch volume in memory.</summary>
    public const string ScratchSize = "size";

    /// <summary>A secret or config whose target is this prefix and a name becomes an environment variable.</summary>
    public const string VariableTarget = "swarmnet.env:";
}
