using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Deletes one pod of a workload, which then replaces it.</summary>
internal static class PodDeletion
{
    /// <returns>false if there is no such pod</returns>
    public static async Task<bool> TryAsync(Invocation cli, KubeName name, bool isDryRun, CancellationToken ct)
    {
        if (KubeListing.Find(await KubeListing.ReadAsync(cli, [KubeKind.Pod], ct), name) is not { } pod)
            return false;
        // Find also matches the name in the pod's manifest. Several stacks can use that name, so repeating the command
        // could delete another pod. Such a match is accepted only for a StatefulSet's pod, whose name is unique. Only
        // those pods have a TaskName.
        if (pod.Name != name && pod.TaskName is null)
            return false;
        if (!isDryRun)
            await cli.Api.ReplaceTaskAsync(pod.Id, ct);
        return true;
    }

    /// <summary>The outdated pods that are updated only when deleted. May include pods of other workloads.</summary>
    public static async Task<IReadOnlyList<TaskDto>> PendingAsync(
        Invocation cli, IEnumerable<KubeWorkload> workloads, CancellationToken ct) =>
        workloads.Any(workload => workload.Service.Spec.Labels?.ContainsKey(RolloutLabels.OnDelete) == true)
            ? await cli.Api.ListTasksAsync([new("_awaits-deletion", "true")], ct)
            : [];
}
