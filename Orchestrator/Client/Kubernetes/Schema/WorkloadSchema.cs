using static Orchestrator.Client.Kubernetes.Schema.FieldRule;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>The fields of objects in general, and of the kinds that run pods.</summary>
internal static class WorkloadSchema
{
    private static readonly FieldRule Selector = Use("selector", "LabelSelector!", "must match the pod's labels");
    private static readonly FieldRule Template = Use("template", "PodTemplate!");
    private static readonly FieldRule Replicas = Use("replicas", "int", "without it, the current number stays");
    private static readonly FieldRule MinReady =
        Use("minReadySeconds", "int", "the delay between update batches, during which a surge keeps the old pod");

    private static readonly FieldRule History =
        Warn("revisionHistoryLimit", "the number of stored revisions is fixed", unless: "10");

    public static TypeRules[] Types =>
    [
        new("Object", Info("apiVersion, kind"), Use("metadata", "ObjectMeta!"), Info("status")),
        new("ObjectMeta",
            Info("name, namespace"),
            Use("labels", "map", "labels; those of a pod are container labels"),
            Use("annotations", "map", "see Annotations"),
            Info("creationTimestamp, deletionTimestamp, deletionGracePeriodSeconds, generateName, generation"),
            Info("managedFields, resourceVersion, selfLink, uid"),
            Info("ownerReferences", "a workload that another one owns is left out, with a warning"),
            Warn("finalizers", "nothing delays a removal")),
        new("LabelSelector", Use("matchLabels", "map"), Use("matchExpressions", "[Requirement]")),
        new("Requirement",
            Use("key", "text!"), Use("operator", "In|NotIn|Exists|DoesNotExist|Gt|Lt!"), Use("values", "[text]")),
        new("Pod", Use("spec", "PodSpec!")),
        new("PodTemplate", Use("metadata", "ObjectMeta"), Use("spec", "PodSpec!")),
        new("Deployment", Use("spec", "DeploymentSpec!")),
        new("DeploymentSpec", Replicas, Selector, Template, MinReady, History,
            Use("strategy", "UpdateStrategy"),
            Use("progressDeadlineSeconds", "int", "swarmnet.update-deadline"),
            Refuse("paused", "a changed template is always rolled out")),
        new("UpdateStrategy",
            Use("type", "RollingUpdate|Recreate|OnDelete", "Recreate replaces all pods at once, OnDelete none"),
            Use("rollingUpdate", "RollingUpdate")),
        new("RollingUpdate",
            Use("maxSurge", "text", "start-first in batches of this size, unless two pods cannot run side by side"),
            Use("maxUnavailable", "text", "the batch size of a stop-first update"),
            Refuse("partition", "use the annotation swarmnet.update-canary", unless: "0")),
        new("ReplicaSet", Use("spec", "ReplicaSetSpec!")),
        new("ReplicaSetSpec", Replicas, Selector, Template, MinReady),
        new("ReplicationController", Use("spec", "ReplicationControllerSpec!")),
        new("ReplicationControllerSpec", Replicas, Use("selector", "map"), Template, MinReady),
        new("StatefulSet", Use("spec", "StatefulSetSpec!")),
        new("StatefulSetSpec", Replicas, Selector, Template, MinReady, History,
            Use("serviceName", "text", "swarmnet.subdomain"),
            Use("podManagementPolicy", "OrderedReady|Parallel", "swarmnet.ordered"),
            Use("updateStrategy", "UpdateStrategy"),
            Use("volumeClaimTemplates", "[ClaimTemplate]", "a named volume per replica"),
            Use("persistentVolumeClaimRetentionPolicy", "RetentionPolicy"),
            Use("ordinals", "Ordinals")),
        new("ClaimTemplate",
            Info("apiVersion, kind, status"), Use("metadata", "ObjectMeta!"), Use("spec", "ClaimSpec")),
        new("RetentionPolicy", Warn("whenDeleted, whenScaled", "only volume rm deletes data", unless: "Retain")),
        new("Ordinals", Refuse("start", "ordinals start at 0", unless: "0")),
        new("DaemonSet", Use("spec", "DaemonSetSpec!")),
        new("DaemonSetSpec", Selector, Template, MinReady, History, Use("updateStrategy", "UpdateStrategy")),
        new("Job", Use("spec", "JobSpec!")),
        new("JobSpec", Template,
            Use("completions, parallelism", "int", "the number of tasks, and how many run at once"),
            Use("backoffLimit", "int", "swarmnet.backoff-limit; 6 by default"),
            Use("ttlSecondsAfterFinished", "int", "swarmnet.ttl-after-finished"),
            Use("completionMode", "NonIndexed|Indexed", "Indexed sets JOB_COMPLETION_INDEX"),
            Refuse("suspend", "a job starts when it is deployed; leave it out until then"),
            Info("selector, manualSelector, podReplacementPolicy"),
            Warn("activeDeadlineSeconds", "a job has no deadline; run the command under timeout"),
            Refuse("podFailurePolicy, successPolicy, backoffLimitPerIndex, maxFailedIndexes, managedBy",
                "use backoffLimit")),
        new("CronJob", Use("spec", "CronJobSpec!")),
        new("CronJobSpec",
            Use("schedule", "text!", "swarmnet.schedule"),
            Use("timeZone", "text", "swarmnet.schedule.timezone"),
            Use("concurrencyPolicy", "Allow|Forbid|Replace", "swarmnet.schedule.concurrency"),
            Use("startingDeadlineSeconds", "int", "runs that were missed without a leader are skipped"),
            Use("suspend", "bool", "swarmnet.schedule.suspended"),
            Use("jobTemplate", "JobTemplate!"),
            Warn("successfulJobsHistoryLimit", "the cluster's task history limit applies", unless: "3"),
            Warn("failedJobsHistoryLimit", "the cluster's task history limit applies", unless: "1")),
        new("JobTemplate", Info("metadata"), Use("spec", "JobSpec!")),
    ];
}
