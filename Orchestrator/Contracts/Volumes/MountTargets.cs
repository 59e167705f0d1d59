namespace Orchestrator.Contracts;

public static class MountTargets
{
    /// <summary>Whether a path in a container is one of those for configuration, which users rarely mount read-only.
    /// </summary>
    public static bool IsConfiguration(string target) =>
        target.Split('/') is ["", "etc", _, ..] or ["", "usr", "local", "etc", _, ..]
        || target.StartsWith("/docker-entrypoint", StringComparison.Ordinal);
}
