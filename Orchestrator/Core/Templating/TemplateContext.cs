using Orchestrator.Core.Model;

namespace Orchestrator.Core.Templating;

public sealed record TemplateContext
{
    public ServiceId ServiceId { get; init; }

    public string ServiceName { get; init; } = "";

    public ImmutableSortedDictionary<string, string> ServiceLabels { get; init; } = StringMap.Empty;

    /// <inheritdoc cref="INamespaced.Namespace"/>
    public string Namespace { get; init; } = "";

    public NodeId NodeId { get; init; }

    /// <inheritdoc cref="NodeStatus.Address"/>
    public string NodeAddress { get; init; } = "";

    /// <summary>The address on the service's first overlay network, or else on ingress. Empty without one.</summary>
    public string TaskAddress { get; init; } = "";

    public string Hostname { get; init; } = "";

    public Platform Platform { get; init; } = new();

    public TaskId TaskId { get; init; }

    public string TaskName { get; init; } = "";

    /// <summary>0 if the task is identified by its node instead; it then expands to an empty string.</summary>
    public int Slot { get; init; }

    /// <summary>null outside of secrets and configs.</summary>
    public TemplateLookups? Lookups { get; init; }

    public static TemplateContext Of(Assignment task, NodeDescription node) => new()
    {
        ServiceId = task.ServiceId,
        ServiceName = task.ServiceName,
        ServiceLabels = task.ServiceLabels,
        NodeId = task.NodeId,
        Hostname = node.Hostname,
        Platform = node.Platform,
        TaskId = task.TaskId,
        TaskName = task.TaskName,
        Slot = task.Slot,
        Namespace = task.Namespace,
        NodeAddress = task.NodeAddress,
        TaskAddress = FirstAddress(
            task.Template, task.Networks.Select(joined => (joined.Network.Id.Value, joined.Address))),
    };

    /// <summary>On a manager: the values that the task's agent uses.</summary>
    public static TemplateContext Of(ServiceTask task, ServiceSpec spec, Node node)
    {
        var assignment = new Assignment
        {
            TaskId = task.Id, ServiceId = task.ServiceId, ServiceName = spec.Name, ServiceLabels = spec.Labels,
            Namespace = spec.Namespace, Slot = task.Slot, NodeId = node.Id, Template = spec.Template,
        };
        return Of(assignment, node.Description) with
        {
            NodeAddress = node.Status.Address,
            TaskAddress = FirstAddress(spec.Template, task.Addresses.Select(nic => (nic.Network.Value, nic.Address))),
        };
    }

    private static string FirstAddress(TaskTemplate template, IEnumerable<(string Network, string Address)> joined)
    {
        var known = joined.Where(nic => nic.Address.Length > 0).ToArray();
        return template.Networks.SelectMany(named => known.Where(nic => nic.Network == named.Network)).Concat(known)
            .Select(nic => nic.Address).FirstOrDefault("");
    }
}

/// <summary>Lookups available only in secret and config templates. Each returns null for an unknown name.</summary>
public sealed record TemplateLookups
{
    public required Func<string, string?> Variable { get; init; }

    /// <summary>By its target in the service, as for <see cref="Config"/>.</summary>
    public required Func<string, string?> Secret { get; init; }

    public required Func<string, string?> Config { get; init; }
}
