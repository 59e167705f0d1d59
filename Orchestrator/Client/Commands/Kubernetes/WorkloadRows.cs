using System.Text.Json.Nodes;
using Orchestrator.Core.Options;
using static Orchestrator.Client.Commands.Kubernetes.KubeRow;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Services with the columns that kubectl has for their kind of workload. Pure.</summary>
internal static class WorkloadRows
{
    /// <param name="upToDate">ids of the tasks that run the present template</param>
    public static KubeRow Of(
        KubeWorkload workload, IEnumerable<TaskDto> tasks, IReadOnlySet<string> upToDate, DateTimeOffset now)
    {
        var service = workload.Service;
        var containers = PodRows.ContainersOf(service.Spec, service.Spec.TaskTemplate).ToList();
        var row = new KubeRow(workload.Name, service.Id, service.CreatedAt)
        {
            Alias = workload.Alias,
            Labels = service.Spec.Labels,
            WideCells =
            [
                ("CONTAINERS", List(containers.Select(item => item.Name))),
                ("IMAGES", List(containers.Select(item => item.Image))),
            ],
        };
        var active = tasks.Where(PodRows.IsActive).ToList();
        if (workload.Name.Kind == KubeKind.CronJob)
            return OfCronJob(row, service, now);
        row = workload.Name.Kind == KubeKind.Job
            ? OfJob(row, service, active.Count, now)
            : OfReplicas(row, service, active, active.Count(task => upToDate.Contains(task.Id)));
        row.Spec["template"] =
            new JsonObject { ["spec"] = new JsonObject { ["containers"] = PodRows.ToJson(containers) } };
        return row;
    }

    private static KubeRow OfReplicas(KubeRow row, ServiceDto service, List<TaskDto> tasks, int updated)
    {
        var desired = (long)(service.Spec.Mode?.Replicated?.Replicas ?? service.ServiceStatus?.DesiredTasks ?? 0);
        var ready = tasks.Count(PodRows.IsReady);
        var kind = row.Name.Kind;
        (string, string) fraction = ("READY", $"{ready}/{desired}");
        (string, string)[] progress = [("UP-TO-DATE", $"{updated}"), ("AVAILABLE", $"{ready}")];
        (string, string)[] counts = [("DESIRED", $"{desired}"), ("CURRENT", $"{tasks.Count}"), ("READY", $"{ready}")];
        if (kind == KubeKind.DaemonSet)
            return row with
            {
                Cells = [.. counts, .. progress],
                Status = new()
                {
                    ["desiredNumberScheduled"] = desired, ["currentNumberScheduled"] = tasks.Count,
                    ["numberReady"] = ready, ["updatedNumberScheduled"] = updated, ["numberAvailable"] = ready,
                },
            };
        return row with
        {
            Cells = kind == KubeKind.Deployment ? [fraction, .. progress]
                : kind == KubeKind.StatefulSet ? [fraction]
                : counts,
            Spec = new() { ["replicas"] = desired },
            Status = new()
            {
                ["replicas"] = tasks.Count, ["readyReplicas"] = ready, ["updatedReplicas"] = updated,
                ["availableReplicas"] = ready,
            },
        };
    }

    private static KubeRow OfJob(KubeRow row, ServiceDto service, int active, DateTimeOffset now)
    {
        var last = service.JobStatus?.Runs is [.., var newest] ? newest : null;
        var done = (long)(service.ServiceStatus?.CompletedTasks ?? 0);
        var total = service.Spec.Mode?.ReplicatedJob is { } job
            ? (long)(job.TotalCompletions ?? job.MaxConcurrent ?? 1)
            : done + active;
        var status = last?.Outcome switch { null or "open" => "Running", "complete" => "Complete", _ => "Failed" };
        return row with
        {
            Cells =
            [
                ("STATUS", status),
                ("COMPLETIONS", $"{done}/{total}"),
                ("DURATION", last is null ? None : Age((last.EndedAt ?? now) - last.StartedAt)),
            ],
            Spec = new() { ["completions"] = total },
            Status = new() { ["active"] = active, ["succeeded"] = done },
        };
    }

    private static KubeRow OfCronJob(KubeRow row, ServiceDto service, DateTimeOffset now)
    {
        var runs = service.JobStatus?.Runs ?? [];
        var schedule = service.Spec.Labels?.GetValueOrDefault(ServiceOptions.Schedule.Label);
        var zone = service.Spec.Labels?.GetValueOrDefault(ServiceOptions.ScheduleTimeZone.Label);
        return row with
        {
            Cells =
            [
                ("SCHEDULE", List([schedule])), ("TIMEZONE", List([zone])),
                ("SUSPEND", ServiceOptions.ScheduleSuspended.Read(service.Spec.Labels) ? "True" : "False"),
                ("ACTIVE", $"{runs.Count(item => item.EndedAt is null)}"),
                ("LAST SCHEDULE", runs is [.., var last] ? Age(now - last.StartedAt) : None),
            ],
            Spec = new() { ["schedule"] = schedule, ["timeZone"] = zone },
        };
    }
}
