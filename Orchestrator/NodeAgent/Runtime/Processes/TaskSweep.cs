using System.ComponentModel;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// The slow look at every task: finds changes that nobody reported, ends tasks whose shim was killed, and sees to the
/// files of those with a network of their own.
/// </summary>
internal sealed class TaskSweep(ProcessObserver states, Func<ProcessPlan, ContainerObservation> observe)
{
    private Dictionary<string, ContainerObservation> _last = new(StringComparer.Ordinal);

    /// <returns>the tasks that are not as they were at the last look</returns>
    internal IEnumerable<string> Changed()
    {
        var now = new Dictionary<string, ContainerObservation>(StringComparer.Ordinal);
        foreach (var plan in states.All())
        {
            var seen = observe(plan);
            if (seen is { State: ContainerState.Running, Error.Length: > 0 })
            {
                // Nobody reads its output or would learn how it ends: it is as good as lost, and must not run beside
                // its replacement.
                TaskEnding.KillLeftovers(plan);
                seen = observe(plan);
            }
            else if (seen.State == ContainerState.Running)
            {
                KeepFiles(plan, seen.Pid);
            }

            now[seen.ContainerId] = seen;
        }

        var last = _last;
        _last = now;
        return now.Keys.Union(last.Keys).Where(id => Differs(now.GetValueOrDefault(id), last.GetValueOrDefault(id)));
    }

    private void KeepFiles(ProcessPlan plan, int pid)
    {
        try
        {
            new TaskSpace(plan.Space, states.At(plan.TaskId.Value)).KeepFiles(pid);
        }
        catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
        {
            // It has just ended; if not, the next look makes another try.
        }
    }

    private static bool Differs(ContainerObservation? now, ContainerObservation? last) =>
        now?.State != last?.State || now?.Health != last?.Health;
}
