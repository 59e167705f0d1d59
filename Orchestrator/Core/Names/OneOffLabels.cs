namespace Orchestrator.Core.Names;

/// <summary>Labels of the temporary service of <c>exec --new</c>, which resembles <c>docker compose run</c>.</summary>
/// <remarks>Its task does not run the image's entrypoint, and only waits for exec commands.</remarks>
public static class OneOffLabels
{
    public const string Feature = "exec --new";

    /// <summary>The ID of the service that the temporary service was copied from.</summary>
    public const string Source = "com.swarmnet.one-off.source";

    /// <summary>The id of the manager that serves the session.</summary>
    public const string Manager = "com.swarmnet.one-off.manager";

    /// <summary>Present if other tasks that write to the same data must wait until this task has ended.</summary>
    public const string Exclusive = "com.swarmnet.one-off.exclusive";
}
