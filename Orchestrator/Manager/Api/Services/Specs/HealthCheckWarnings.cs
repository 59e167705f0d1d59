using Orchestrator.Manager.Admission;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>
/// When a health check times out, the engine kills only its shell. PID 1 inherits the children, and PostgreSQL
/// mistakes a failing child for a crashed backend.
/// </summary>
internal static class HealthCheckWarnings
{
    /// <summary>Without this syntax, Bash and BusyBox exec the command instead of forking. dash always forks.</summary>
    private static readonly string[] ForkingSyntax = ["|", "&", ";", "`", "$(", "\n"];

    public static IEnumerable<string> Of(TaskTemplate template) => template.AllContainers()
        .Where(container => container is { Init: not true, Health: { } check } && Forks(check)
            && DatabaseImages.KindOf(container.Image) == DatabaseKind.Postgres)
        .Select(container => $"if the health check of {container.Image} times out, PostgreSQL may drop all connections "
            + "and start crash recovery: add --init (init: true in a Compose file), or check with a single command");

    private static bool Forks(HealthCheck check) =>
        check.Test is ["CMD-SHELL", _] or ["CMD", [.., 's', 'h'], ['-', .., 'c'], _]
        && ForkingSyntax.Any(syntax => check.Test[^1].Trim().Contains(syntax, StringComparison.Ordinal));
}
