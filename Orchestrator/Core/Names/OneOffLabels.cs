namespace Orchestrator.Core.Names;

/// <summary>
/// Marks the temporary service of <c>exec --new</c>. Its task runs no program of the image, and waits for commands.
/// </summary>
public static class OneOffLabels
{
    public const string Feature = "exec --new";

    /// <summary>The ID of the service that the temporary service was copied from.</summary>
    public const string Source = "com.swarmnet.one-off.source";

    /// <summary>The id of the manager that serves the session.</summary>
    public const string Manager = "com.swarmnet.one-off.manager";

    /// <summary>Present if no other writer of its data may start beside it.</summary>
    public const string Exclusive = "com.swarmnet.one-off.exclusive";
}
