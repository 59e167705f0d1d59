using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>The host names that outlast a task. Programs such as RabbitMQ find their data by that name. Pure.</summary>
public static class StableHostnames
{
    private const int MaxLength = 63;
    private const int SlotDigits = 4;
    private const int NodeIdLength = 25;

    /// <summary>The name that Docker Compose gives the container, such as <c>shop-web-1</c>.</summary>
    /// <param name="replica">the slot, the node's ID for a global service, or a template for either</param>
    public static string Format(string service, bool isGlobal, string replica)
    {
        var name = service.Replace('_', '-').Replace('.', '-');
        var room = MaxLength - 1 - (isGlobal ? NodeIdLength : SlotDigits);
        return $"{name[..Math.Min(name.Length, room)]}-{replica}";
    }

    /// <summary>Whether the service's tasks get such a name if they keep data. The tasks of a stored service keep their
    /// unique names. Tasks in the network of their node or of another task have its host name.</summary>
    public static bool ApplyTo(ServiceSpec spec) =>
        spec is { HasSafeDefaults: true, Mode.IsJob: false, Template.Container.Hostname.Length: 0 }
        && !spec.Labels.ContainsKey(WorkloadLabels.Origin)
        && !spec.Template.Networks.Any(joined => joined.Network == NodeNetworks.Host)
        && !Dependencies.Of(spec).Any(dependency => dependency.Network);

    /// <returns>empty if the task gets none, even with data</returns>
    public static string Of(ServiceSpec spec, ServiceTask task) => ApplyTo(spec)
        ? Format(spec.Name, spec.Mode.IsGlobal, spec.Mode.IsGlobal ? $"{task.NodeId}" : $"{task.Slot}")
        : "";
}
