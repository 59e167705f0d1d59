namespace Orchestrator.Core.Names;

/// <summary>Labels of the temporary service of <c>exec --new</c>, which resembles <c>docker compose run</c>.</summary>
/// <remarks>Unless it is <see cref="Detached"/>, its task only waits for exec commands.</remarks>
public static class OneOffLabels
{
    public const string Feature = "exec --new";

    /// <summary>The ID of the service that the temporary service was copied from.</summary>
    public const string Source = "com.swarmnet.one-off.source";

    /// <summary>The id of the manager that serves the session.</summary>
    public const string Manager = "com.swarmnet.one-off.manager";

    /// <summary>Present if other tasks that write to the same data must wait until this task has ended.</summary>
    public const string Exclusive = "com.swarmnet.one-off.exclusive";

    /// <summary>Present if the task itself runs the command. Such a job has no session, and no manager.</summary>
    public const string Detached = "com.swarmnet.one-off.detached";

    /// <summary>Marks a service of a disabled profile that was deployed without tasks, only to be copied.</summary>
    public const string Dormant = "com.swarmnet.one-off.dormant";
}
