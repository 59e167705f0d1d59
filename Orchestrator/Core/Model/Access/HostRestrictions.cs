namespace Orchestrator.Core.Model;

/// <summary>Limits on a service whose author lacked host permissions. The scheduler and agents enforce them.</summary>
[Flags]
public enum HostRestrictions
{
    None = 0,

    /// <summary>Tasks are not placed on nodes that run them as processes.</summary>
    NoProcessRuntime = 1,

    /// <summary>Tasks mount no existing volume that has driver options or another driver than <c>local</c>.</summary>
    NoHostVolumes = 2,
}
