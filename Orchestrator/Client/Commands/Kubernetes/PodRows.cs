using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Shows tasks as <c>kubectl get pods</c> shows pods. A slot is a replica's number. Pure.</summary>
internal static class PodRows
{
    public static bool IsActive(TaskDto task) =>
        task.DesiredState is "ready" or "running" or "complete" && !HasEnded(task);

    /// <summary>A running task has an error while its readiness probe fails or its node is down.</summary>
    public static bool IsReady(TaskDto task) =>
        IsActive(task) && task.Status is { State: "running", Err: null or "" };

    public static IEnumerable<(string Name, string Image)> ContainersOf(ServiceSpecDto service, TaskSpecDto? task) =>
        (task?.Pod?.Containers ?? []).Where(item => item.Kind == PodContainerDto.Sidecar)
            .Select(item => (item.Name ?? "", TextFormat.Image(item.ContainerSpec?.Image, inFull: false)))
            .Prepend((PodOptions.MainName.Read(service.Labels), TextFormat.Image(task?.ContainerSpec?.Image, false)));

    public static JsonArray ToJson(IEnumerable<(string Name, string Image)> containers) =>
        new([.. containers.Select(item => new JsonObject { ["name"] = item.Name, ["image"] = item.Image })]);

    /// <summary>A slot's current task is named <c>SERVICE.SLOT</c>, or <c>SERVICE-ORDINAL</c> in a StatefulSet. Other
    /// tasks are named <c>SERVICE.SLOT.ID</c>. An ended task is shown only if it has no replacement.</summary>
    /// <param name="tasks">the workload's tasks, including those that have ended</param>
    public static IEnumerable<KubeRow> Of(
        KubeWorkload workload, IEnumerable<TaskDto> tasks, IReadOnlyDictionary<string, string> hostsByNodeId)
    {
        // A global service has no slot numbers. Its key is the node's id, and its pods are named after the host.
        foreach (var slot in tasks.GroupBy(task => TextFormat.Slot(task) ?? task.NodeId ?? ""))
        {
            var ordered = slot.OrderByDescending(IsActive).ThenByDescending(task => task.CreatedAt).ToList();
            var current = ordered[0];
            var lastFailed = ordered.Find(HasEnded)?.Status.State is "failed" or "rejected";
            foreach (var task in ordered.Where(task => !HasEnded(task) || (task == current && HasOutcome(task))))
            {
                var name = task == current
                    ? $"{workload.Service.Spec.Name}.{hostsByNodeId.GetValueOrDefault(slot.Key, slot.Key)}"
                    : $"{workload.Service.Spec.Name}.{slot.Key}.{task.Id}";
                var row = Row(workload, task, name, hostsByNodeId.GetValueOrDefault(task.NodeId ?? ""), lastFailed);
                yield return task == current && workload.Name.Kind == KubeKind.StatefulSet
                    ? WithOrdinal(row, workload, $"{task.Slot - 1}")
                    : row;
            }
        }
    }

    private static KubeRow WithOrdinal(KubeRow row, KubeWorkload workload, string ordinal) => row with
    {
        Name = row.Name with { Name = $"{workload.Service.Spec.Name}-{ordinal}" },
        Alias = $"{workload.Alias}-{ordinal}",
        TaskName = row.Name.Name,
    };

    private static bool HasEnded(TaskDto task) =>
        TaskStateNames.IsTerminal(task.Status.State) || task.Status.State == "remove";

    private static bool HasOutcome(TaskDto task) =>
        task.DesiredState != "remove" && task.Status.State is "complete" or "failed" or "rejected";

    private static KubeRow Row(KubeWorkload workload, TaskDto task, string name, string? host, bool lastFailed)
    {
        var containers = ContainersOf(workload.Service.Spec, task.Spec).ToList();
        var statuses = task.Status.Containers ?? [];
        var ready = IsReady(task) ? containers.Count : ReadySidecars(task);
        var failuresLabel = task.Labels?.GetValueOrDefault(LabelNames.RestartFailures);
        var failures = long.TryParse(failuresLabel, CultureInfo.InvariantCulture, out var count) ? count : 0;
        var ingressLast = (task.NetworksAttachments ?? []).OrderBy(item => item.Network.Spec.Name == "ingress");
        var address = ingressLast.SelectMany(item => item.Addresses ?? []).FirstOrDefault()?.Split('/')[0];
        return new KubeRow(new KubeName(KubeKind.Pod, name), task.Id, task.CreatedAt)
        {
            // A Pod's manifest names only its current task. The names of its other tasks end in their id.
            Alias = workload.Name.Kind == KubeKind.Pod && !name.EndsWith(task.Id, StringComparison.Ordinal)
                ? workload.Alias
                : null,
            Labels = task.Spec.ContainerSpec?.Labels,
            Cells =
            [
                ("READY", $"{ready}/{containers.Count}"),
                ("STATUS", StatusOf(task, lastFailed && failures > 0)),
                ("RESTARTS", $"{failures + statuses.Sum(item => item.Restarts)}"),
            ],
            WideCells = [("IP", address ?? KubeRow.None), ("NODE", host ?? KubeRow.None)],
            Problem = IsActive(task) || HasEnded(task) ? task.Status.Err : null,
            Spec = new() { ["nodeName"] = host, ["containers"] = ToJson(containers) },
            Status = new()
            {
                ["phase"] = PhaseOf(task),
                ["podIP"] = address,
                ["conditions"] = new JsonArray(
                    new JsonObject { ["type"] = "Ready", ["status"] = IsReady(task) ? "True" : "False" }),
            },
        };
    }

    private static int ReadySidecars(TaskDto task) => task.Status.State is "starting" or "running"
        ? (task.Status.Containers ?? []).Count(item => item is { Kind: PodContainerDto.Sidecar, Ready: true })
        : 0;

    private static string PhaseOf(TaskDto task) => task.Status.State switch
    {
        "running" => "Running",
        "starting" when InitProgress(task) is null => "Running",
        "complete" => "Succeeded",
        _ => HasEnded(task) ? "Failed" : "Pending",
    };

    private static string StatusOf(TaskDto task, bool followsFailure) => task.Status.State switch
    {
        "complete" => "Completed",
        _ when HasEnded(task) => "Error",
        _ when !IsActive(task) => "Terminating",
        "new" or "allocated" or "pending" => "Pending",
        _ when task.Status.Restarting == true => "CrashLoopBackOff",
        "running" => "Running",
        "starting" => InitProgress(task) ?? "Running",
        _ when followsFailure && task.DesiredState == "ready" => "CrashLoopBackOff",
        _ => "ContainerCreating",
    };

    /// <returns>null once all init containers have succeeded</returns>
    private static string? InitProgress(TaskDto task)
    {
        var total = task.Spec.Pod?.Containers?.Count(item => item.Kind == PodContainerDto.Init) ?? 0;
        var done = task.Status.Containers?.Count(item => item is { Kind: PodContainerDto.Init, ExitCode: 0 }) ?? 0;
        return done < total ? $"Init:{done}/{total}" : null;
    }
}
