using System.ComponentModel;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Periodically inspects all tasks: finds unreported changes, and kills tasks whose shim was killed.</summary>
/// <remarks>It also restores the resolver and hosts mounts of tasks with their own network.</remarks>
internal sealed class TaskSweep(ProcessInspector inspector, Func<ProcessPlan, ContainerObservation> observe)
{
    private Dictionary<string, ContainerObservation> _last = new(StringComparer.Ordinal);

    internal IEnumerable<string> FindChanged()
    {
        var now = new Dictionary<string, ContainerObservation>(StringComparer.Ordinal);
        foreach (var plan in inspector.All())
        {
            var observed = observe(plan);
            if (observed is { State: ContainerState.Running, Error.Length: > 0 })
            {
                // Without a shim, the task's output and exit code are lost. It must not run beside its replacement.
                TaskStopper.KillLeftovers(plan);
                observed = observe(plan);
            }
            else if (observed.State == ContainerState.Running)
            {
                RestoreFiles(plan, observed.Pid);
            }

            now[observed.ContainerId] = observed;
        }

        var last = _last;
        _last = now;
        return now.Keys.Union(last.Keys).Where(id => Differs(now.GetValueOrDefault(id), last.GetValueOrDefault(id)));
    }

    private void RestoreFiles(ProcessPlan plan, int pid)
    {
        try
        {
            new TaskNamespaces(plan.Sandbox, inspector.DirectoryOf(plan.TaskId.Value)).RestoreFiles(pid);
        }
        catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
        {
            // The task probably just exited. Otherwise the next sweep retries.
        }
    }

    private static bool Differs(ContainerObservation? now, ContainerObservation? last) =>
        now?.State != last?.State || now?.Health != last?.Health
        || now?.OutOfMemory != last?.OutOfMemory;
}
