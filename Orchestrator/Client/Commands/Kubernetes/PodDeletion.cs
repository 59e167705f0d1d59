using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Deletes one pod of a workload, which then replaces it.</summary>
internal static class PodDeletion
{
    /// <returns>false if there is no such pod</returns>
    public static async Task<bool> TryAsync(Invocation run, KubeName name, bool isDryRun, CancellationToken ct)
    {
        if (KubeListing.Find(await KubeListing.ReadAsync(run, [KubeKind.Pod], ct), name) is not { } pod)
            return false;
        // Find also matches a pod's name in its manifest. Stacks can share that name, so a repeated command could
        // delete another pod. Only a StatefulSet's pod (it has a TaskName) keeps a unique name, and may match that way.
        if (pod.Name != name && pod.TaskName is null)
            return false;
        if (!isDryRun)
            await run.Api.ReplaceTaskAsync(pod.Id, ct);
        return true;
    }

    /// <summary>The pods that keep an old template until they are deleted. It may list other workloads' too.</summary>
    public static async Task<IReadOnlyList<TaskDto>> PendingAsync(
        Invocation run, IEnumerable<KubeWorkload> workloads, CancellationToken ct) =>
        workloads.Any(workload => workload.Service.Spec.Labels?.ContainsKey(RolloutLabels.OnDelete) == true)
            ? await run.Api.ListTasksAsync([new("_awaits-deletion", "true")], ct)
            : [];
}
