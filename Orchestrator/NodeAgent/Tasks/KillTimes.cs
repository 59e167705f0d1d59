using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Derives <see cref="TaskStatus.OutOfMemoryAt"/> from a task's containers. Pure.</summary>
internal static class KillTimes
{
    /// <summary>Each report is a write of the managers, and a worker process may be killed every second.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMinutes(1);

    /// <summary>A kill at an unknown time counts only as the task's first.</summary>
    public static DateTimeOffset? Latest(
        DateTimeOffset? reported, IEnumerable<ContainerObservation> containers, DateTimeOffset now)
    {
        var latest = containers.Where(container => container.OutOfMemory)
            .Max(container => (DateTimeOffset?)(TimeOf(container) ?? reported ?? now));
        return reported is null || latest >= reported + MinInterval ? latest : reported;
    }

    private static DateTimeOffset? TimeOf(ContainerObservation container) =>
        container.OutOfMemoryAt ?? (TerminalStatus.IsOomKill(container) ? container.FinishedAt : null);
}
