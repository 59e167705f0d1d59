using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Disables, on a task's route, the published ports that belong to other slots: their target becomes 0, which
/// nodes of every version understand. Pure.</summary>
internal static class SlotPorts
{
    public static RoutedTask Restrict(RoutedTask task, Service? service)
    {
        foreach (var port in service?.IngressPorts ?? [])
            if (!SlotTargets.PortIncludes(port.Name, task.Name))
                task = task with { Ports = task.Ports.Insert(0, port with { Target = 0 }) }; // the first match counts
        return task;
    }
}
