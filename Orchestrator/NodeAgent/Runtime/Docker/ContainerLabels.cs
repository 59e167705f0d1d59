using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The labels that identify a container's owner. They override the user's labels.</summary>
internal static class ContainerLabels
{
    private const string Docker = "com.docker.swarm.";

    public static ImmutableSortedDictionary<string, string> For(RuntimeTask task)
    {
        var labels = task.Container.Labels.ToBuilder();
        // Docker's tools expect one container for each task, so a pod's other containers lack its labels.
        if (task.Pod is { NameInPod.Length: > 0 } role)
        {
            labels.RemoveRange([.. labels.Keys.Where(key => key.StartsWith(Docker, StringComparison.Ordinal))]);
            labels[LabelNames.PodContainer] = $"{task.TaskId}/{role.NameInPod}";
        }
        else
        {
            labels[Docker + "task"] = "";
            labels[Docker + "task.id"] = task.TaskId.Value;
            labels[Docker + "task.name"] = task.Name;
            labels[Docker + "node.id"] = task.NodeId.Value;
            labels[Docker + "service.id"] = task.ServiceId.Value;
            labels[Docker + "service.name"] = task.ServiceName;
            labels.Remove(LabelNames.PodContainer);
        }
        labels[LabelNames.ClusterId] = task.ClusterId.Value;
        labels[LabelNames.TaskId] = task.TaskId.Value;
        labels[LabelNames.Namespace] = Namespaces.FromStored(task.Namespace);
        labels.Remove(LabelNames.Tty);
        labels.Remove(LabelNames.PendingNetworks);
        if (task.Container.Tty)
            labels[LabelNames.Tty] = "true";
        return labels.ToImmutable();
    }

    /// <summary>The task whose container has these labels; null when it is not one of this cluster's.</summary>
    public static TaskId? Owner(IDictionary<string, string>? labels, ClusterId cluster) =>
        Find(labels, LabelNames.ClusterId) == cluster.Value && Find(labels, LabelNames.TaskId) is { Length: > 0 } task
            ? new TaskId(task)
            : null;

    /// <inheritdoc cref="ContainerObservation.NameInPod"/>
    public static string NameInPodOf(IDictionary<string, string>? labels, TaskId task) =>
        Find(labels, LabelNames.PodContainer)?.Split('/') is [var owner, var name] && owner == task.Value ? name : "";

    /// <summary>Containers without the label, such as standalone ones, belong to the default namespace.</summary>
    public static string NamespaceOf(IDictionary<string, string>? labels) =>
        Find(labels, LabelNames.Namespace) ?? Namespaces.Default;

    public static string? Find(IDictionary<string, string>? labels, string name) =>
        labels is not null && labels.TryGetValue(name, out var value) ? value : null;
}
