namespace Orchestrator.Core.Model;

/// <summary>
/// Host permissions that an author of a service lacked, and that only the scheduler or an agent can enforce.
/// </summary>
[Flags]
public enum HostRestrictions
{
    None = 0,

    /// <summary>Tasks are not placed on nodes that run them as processes.</summary>
    NoProcessRuntime = 1,

    /// <summary>Tasks mount no existing volume that has driver options or another driver than <c>local</c>.</summary>
    NoHostVolumes = 2,
}
