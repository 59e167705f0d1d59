using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>A published port may target a single slot (replica). For the tasks of other slots, this disables the port
/// with the target port 0, which nodes of every version understand. Pure.</summary>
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
