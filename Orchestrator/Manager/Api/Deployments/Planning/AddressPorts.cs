namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>A port on one address, such as 127.0.0.1, is open only on the node of its task.</summary>
internal static class AddressPorts
{
    /// <summary>Warns once about the new ports whose node the scheduler chooses among several.</summary>
    public static void Warn(StackChanges changes)
    {
        var names = changes.Services.Where(change => IsPlacedFreely(change, changes))
            .Where(change => PortsOf(change.Desired).Except(PortsOf(change.Current)).Any())
            .Select(change => change.Name).ToList();
        if (names.Count > 0 && changes.State.Nodes.Count > 1)
            changes.Warnings.Add(
                $"{string.Join(", ", names)}: a port with a host address is open only on the node that "
                + "runs the task. If a program on one host needs it, add the constraint node.hostname==NAME");
    }

    /// <summary>A project path binds the service to the node that has the project.</summary>
    private static bool IsPlacedFreely(ServiceChange change, StackChanges changes) =>
        change.Desired is { Mode.Global: null, TaskTemplate.Placement: null or { Constraints: null or [] } }
        && !change.Desired.Mounts().Any(mount => changes.IsProjectPath(mount.Source));

    private static IEnumerable<(string, uint)> PortsOf(ServiceSpecDto? spec) =>
        from port in spec?.EndpointSpec?.Ports ?? []
        where port.HostIp is not (null or "" or "0.0.0.0" or "::")
        select (port.HostIp!, port.PublishedPort);
}
