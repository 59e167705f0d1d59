using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>Closes the published ports of other slots at a task, in a form that every node understands. Pure.</summary>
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
