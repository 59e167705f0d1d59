namespace Orchestrator.Core.Names;

/// <summary>Tells the swarmnet CLI from the Docker CLI, because they translate a Compose file differently. Never use it
/// for authorization.</summary>
public static class UserAgents
{
    /// <summary>Sent with POST requests.</summary>
    public const string Swarmnet = "swarmnet";

    public static bool IsDocker(string? header) =>
        header?.StartsWith("Docker-Client/", StringComparison.Ordinal) == true;
}
