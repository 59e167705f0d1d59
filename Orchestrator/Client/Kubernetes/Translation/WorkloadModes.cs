using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates a Kubernetes workload's mode, restart and update policy. Runs after pod and placement.</summary>
internal static class WorkloadModes
{
    private const long DefaultBackoffLimit = 6;

    public static void Apply(Workload workload, ObjectSet set)
    {
        if (workload.IsJob)
            ApplyJob(workload);
        else
            ApplyService(workload, set);
        if (workload.SharedClaims.FirstOrDefault() is { } claim)
            ApplySharedClaim(workload, set, claim);
    }

    /// <summary>A PersistentVolumeClaim is a local volume: each node would get a copy with different data.</summary>
    private static void ApplySharedClaim(Workload workload, ObjectSet set, string claim)
    {
        var isShared = workload.Replicas > 1 || PodAutoscalers.Of(workload, set)?["maxReplicas"].Number > 1;
        if (workload.Source.Kind == "DaemonSet")
            workload.Pod["volumes"].Error($"the claim {claim} is on one node, so a DaemonSet cannot mount it: use "
                + "hostPath or nfs");
        else if (isShared)
            workload.Affinities.Add("service==self"); // colocates the replicas
        if (isShared)
            workload.Pod["volumes"].Warn($"all replicas run on one node, because they share the claim {claim}");
        VolumeClaims.CheckSinglePod(workload, set);
    }

    private static void ApplyService(Workload workload, ObjectSet set)
    {
        var (kind, spec) = (workload.Source.Kind, workload.Spec);
        if (workload.Pod["restartPolicy"].Text is not (null or "Always"))
            workload.Pod["restartPolicy"].Error($"a {kind} needs Always: use a Job for pods that end");
        if (kind != "Pod" && !SelectorOf(workload).Matches(workload.PodLabels))
            spec["selector"].Error("does not match spec.template.metadata.labels");
        var replicas = kind == "Pod" ? 1 : spec["replicas"].Number;
        // As in Kubernetes, an autoscaler's minimum does not apply to a workload that is scaled to 0.
        workload.MinReplicas = replicas == 0 ? null : PodAutoscalers.Of(workload, set)?["minReplicas"].Number;
        workload.Replicas = replicas == 0 ? 0 : Math.Max(replicas ?? 1, workload.MinReplicas ?? 1);
        workload.Service.Mode = kind == "DaemonSet"
            ? new ServiceModeDto { Global = new() }
            : new ServiceModeDto { Replicated = new() { Replicas = (ulong?)replicas } };
        workload.Service.TaskTemplate!.RestartPolicy = new RestartPolicyDto { Condition = "any" };
        workload.Options.SetSeconds(ServiceOptions.UpdateDeadline, spec["progressDeadlineSeconds"]);
        if (kind == "StatefulSet")
            ApplyStatefulSet(workload);
        workload.Service.UpdateConfig = UpdateConfigOf(workload);
        workload.Service.RollbackConfig = workload.Service.UpdateConfig with { };
    }

    private static LabelSelector SelectorOf(Workload workload) => workload.Source.Kind == "ReplicationController"
        ? LabelSelector.OfMap(workload.Spec["selector"])
        : LabelSelector.Of(workload.Spec["selector"]);

    private static void ApplyStatefulSet(Workload workload)
    {
        var (spec, options) = (workload.Spec, workload.Options);
        spec.MarkRead("persistentVolumeClaimRetentionPolicy", "ordinals"); // the schema check covers their fields
        options.Set(IdentityOptions.Subdomain, spec["serviceName"].Text, spec["serviceName"]);
        if (spec["podManagementPolicy"].Text != "Parallel")
            options.Set(IdentityOptions.Ordered, "true", spec);
        if (workload.HasNamedVolumes) // they already keep each pod on its node
            return;
        // No ordinal may run twice, so a lost node's pod is replaced only if a disconnected node stops (fences) it.
        // Reschedule is always set, so that the managers can tell whether the user asked for fencing: some stored
        // StatefulSets are exclusive without that request, and lack the label.
        var isFenced = ServiceOptions.Exclusive.Read(workload.Source.Annotations.Map);
        options.Set(ServiceOptions.Reschedule, isFenced ? "0s" : "never", spec);
    }

    private static UpdateConfigDto UpdateConfigOf(Workload workload)
    {
        var isDeployment = workload.Source.Kind == "Deployment";
        var strategy = workload.Spec[isDeployment ? "strategy" : "updateStrategy"];
        var update = new UpdateConfigDto
        {
            Order = "stop-first",
            FailureAction = "pause",
            Delay = (workload.Spec["minReadySeconds"].Number ?? 0) * Quantity.Nano,
        };
        if (strategy["type"].Text == "Recreate")
            return update with { Parallelism = 0 }; // all tasks at once
        if (strategy["type"].Text == "OnDelete" && isDeployment)
            strategy["type"].Error("OnDelete is only for a StatefulSet or DaemonSet: use RollingUpdate or Recreate");
        else if (strategy["type"].Text == "OnDelete")
            workload.Options.Set(RolloutLabels.OnDelete, "true", strategy);
        // Swarm has only an order and a parallelism: maxSurge maps to start-first, and maxUnavailable to stop-first.
        var (rolling, replicas) = (strategy["rollingUpdate"], workload.Replicas);
        var surge = Quantity.IntOrPercent(rolling["maxSurge"], replicas, roundsUp: true, isDeployment ? "25%" : "0");
        var unavailable = Quantity.IntOrPercent(rolling["maxUnavailable"], replicas, false, isDeployment ? "25%" : "1");
        var startsFirst = surge > 0 && !workload.NeedsStopFirst && workload.Source.Kind != "StatefulSet";
        return update with
        {
            Order = startsFirst ? "start-first" : "stop-first",
            Parallelism = (ulong)Math.Max(1, (startsFirst ? surge : unavailable) ?? 1),
        };
    }

    private static void ApplyJob(Workload workload)
    {
        var (spec, options, restart) = (workload.Spec, workload.Options, workload.Pod["restartPolicy"]);
        if (restart.Text is null or "Always")
            restart.Error("a job needs OnFailure or Never");
        var isPod = workload.Source.Kind == "Pod";
        workload.Service.TaskTemplate!.RestartPolicy =
            new RestartPolicyDto { Condition = isPod && restart.Text == "Never" ? "none" : "on-failure" };
        // With this label, a failed container is restarted in place, which keeps its emptyDir as in Kubernetes.
        var volumes = restart.Text == "OnFailure" ? workload.Pod["volumes"].Items : [];
        if (volumes.Any(volume => volume["emptyDir"].Exists || volume["ephemeral"].Exists))
            options.Set(WorkloadLabels.RestartsOnFailure, "true", restart);
        var parallelism = spec["parallelism"].Number ?? 1;
        var completions = spec["completions"].Number ?? parallelism;
        if (parallelism == 0)
            spec["parallelism"].Error("must be at least 1");
        workload.Replicas = Math.Min(parallelism, completions);
        workload.Service.Mode = new ServiceModeDto
        {
            ReplicatedJob = new() { MaxConcurrent = (ulong)parallelism, TotalCompletions = (ulong)completions },
        };
        if (!isPod)
            ApplyJobOptions(workload);
    }

    private static void ApplyJobOptions(Workload workload)
    {
        var (spec, options, limit) = (workload.Spec, workload.Options, workload.Spec["backoffLimit"]);
        options.Set(ServiceOptions.BackoffLimit, $"{limit.Number ?? DefaultBackoffLimit}", limit);
        options.SetSeconds(ServiceOptions.TimeToLive, spec["ttlSecondsAfterFinished"]);
        if (workload.Source.Kind == "CronJob")
            ApplySchedule(workload);
    }

    private static void ApplySchedule(Workload workload)
    {
        var (cron, options) = (workload.Source.Spec, workload.Options);
        options.Set(ServiceOptions.Schedule, cron["schedule"].Text, cron["schedule"]);
        options.Set(ServiceOptions.ScheduleTimeZone, cron["timeZone"].Text, cron["timeZone"]);
        options.Set(ServiceOptions.ScheduleOverlap, cron["concurrencyPolicy"].Text?.ToLowerInvariant(), cron);
        options.SetFlag(ServiceOptions.ScheduleSuspended, cron["suspend"]);
        options.Set(ServiceOptions.RunMissed, cron["startingDeadlineSeconds"].Exists ? "skip" : null, cron);
    }
}
