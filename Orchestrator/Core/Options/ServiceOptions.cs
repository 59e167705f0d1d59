using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>Declares every <c>swarmnet.*</c> option of services and jobs. Validation, warnings, task replacement,
/// flags and the table in the manual derive from these declarations.</summary>
public static class ServiceOptions
{
    // Filled by the initializers below, in source order, and never modified afterwards.
    private static readonly OrderedDictionary<string, ServiceOption> ByLabel = new(StringComparer.Ordinal);

    public static IReadOnlyList<ServiceOption> All => ByLabel.Values;

    // Placement

    public static readonly ServiceOption<SchedulingStrategy?> Strategy = Add<SchedulingStrategy?>(new(
        "swarmnet.strategy", Optional(Choice(
        [
            ("spread", SchedulingStrategy.Spread), ("binpack", SchedulingStrategy.Binpack),
            ("random", SchedulingStrategy.Random), ("usage", SchedulingStrategy.Usage),
        ], StringComparison.OrdinalIgnoreCase)))
    {
        Flag = "--strategy",
        Help = "Strategy for choosing among eligible nodes; overrides the cluster's setting",
    });

    public static readonly ServiceOption<ImmutableArray<string>> Affinities = Add<ImmutableArray<string>>(new(
        "swarmnet.affinities", JsonList)
    {
        Flag = "--affinity",
        Help = "Affinity or anti-affinity rule: service==cache, service!=~self @ node.labels.zone",
        AllowedOnContainer = true,
    });

    public static readonly ServiceOption<int> Priority = Add<int>(new(
        "swarmnet.priority", Number(-1000, 1000), "0")
    {
        Flag = "--priority",
        Help = "Scheduling priority from -1000 to 1000; higher priorities are placed first",
    });

    public static readonly ServiceOption<bool> Preempt = Add<bool>(new(
        "swarmnet.preempt", Switch, "false")
    {
        Flag = "--preempt",
        Help = "Preempt tasks of lower priority when no node has capacity",
    });

    public static readonly ServiceOption<bool> AutoRebalance = Add<bool>(new(
        "swarmnet.rebalance", Choice([("auto", true), ("off", false)]), "off")
    {
        Flag = "--rebalance",
        Help = "Rebalance tasks when nodes join or recover, and with the usage strategy when a node stays hot",
    });

    // Dependencies

    public static readonly ServiceOption<ImmutableArray<Dependency>> NetworkFrom = Add<ImmutableArray<Dependency>>(new(
        "swarmnet.network-from", Dependencies.NetworkType)
    {
        Flag = "--network-from",
        Help = "Service to co-locate each task with, sharing its network namespace",
        AllowedOnContainer = true,
        ReplacesTasks = true,
    });

    public static readonly ServiceOption<ImmutableArray<Dependency>> VolumesFrom = Add<ImmutableArray<Dependency>>(new(
        "swarmnet.volumes-from", Dependencies.VolumesType)
    {
        Flag = "--volumes-from",
        Help = "Service to co-locate each task with, sharing its volumes: cache or cache:ro",
        AllowedOnContainer = true,
        ReplacesTasks = true,
    });

    public static readonly ServiceOption<ImmutableArray<StartAfter>> DependsOn = Add<ImmutableArray<StartAfter>>(new(
        "swarmnet.depends-on", StartOrder.Type)
    {
        Flag = "--depends-on",
        Help = "Service to wait for before tasks start: db, db:healthy or migrate:completed",
    });

    public static readonly ServiceOption<RunPolicy?> Run = Add<RunPolicy?>(new(
        "swarmnet.run",
        Optional(Choice(
        [
            ("on-change", RunPolicy.OnChange), ("every-release", RunPolicy.EveryRelease),
            ("if-finished", RunPolicy.IfFinished),
        ])))
    {
        Flag = "--run",
        Help = "Make the service a one-shot that runs on a change or in every deployment, or rerun it if it has ended",
        Conflict = RunConflict,
    });

    // Logs

    public static readonly ServiceOption<bool> ArchivesLogs = Add<bool>(new(
        "swarmnet.log-archive", Switch, "true")
    {
        Flag = "--log-archive",
        Help = "Keep the output of the tasks in the cluster's log archive",
        ActiveWhen = isOn => !isOn,
        ReplacesTasks = true,
    });

    // Node failure and draining

    public static readonly ServiceOption<TimeSpan?> Reschedule = Add<TimeSpan?>(new(
        "swarmnet.reschedule", DurationOrNever, "0s")
    {
        Flag = "--reschedule",
        Help = "Delay before tasks of a down node are replaced; overrides the cluster's --reschedule-after",
    });

    public static readonly ServiceOption<bool> Exclusive = Add<bool>(new(
        "swarmnet.exclusive", Switch, "false")
    {
        Flag = "--exclusive",
        Help = "Run at most one task per slot, even during a network partition",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        Conflict = ExclusiveServices.Conflict,
    });

    public static readonly ServiceOption<bool> VolumeFailover = Add<bool>(new(
        "swarmnet.volume-failover", Switch)
    {
        Flag = "--volume-failover",
        Help = "Start tasks without their local volumes instead of waiting; overrides the cluster's setting",
    });

    public static readonly ServiceOption<int?> MaxUnavailable = Add<int?>(new(
        "swarmnet.max-unavailable", Optional(Count()))
    {
        Flag = "--max-unavailable",
        Help = "Maximum unavailable replicas during updates, drains, rebalancing, volume moves and backups",
    });

    public static readonly ServiceOption<ImmutableArray<string>> SingleWriter = Add<ImmutableArray<string>>(new(
        "swarmnet.single-writer", Model.SingleWriter.Type)
    {
        Flag = "--single-writer",
        Help = "Target of a mount that only one task may write to at a time; none turns the image's default off",
        Conflict = Model.SingleWriter.Conflict,
    });

    public static readonly ServiceOption<ImmutableArray<StatedValue>> Storage = Add<ImmutableArray<StatedValue>>(new(
        "swarmnet.storage", StatedValues.Type)
    {
        Flag = "--storage",
        Help = "Backing, scope or on-loss value of the mount at a target, such as /data:scope=node",
        Conflict = StatedValues.Conflict,
    });

    public static readonly ServiceOption<string> Group = Add<string>(new(
        "swarmnet.group", Name(text => text.Length is > 0 and <= 63 && text.All(c => c is > ' ' and <= '~'),
            "the name of a group, or none"))
    {
        Flag = "--member-of",
        Help = "Group of services that stop one replica at a time and prefer different nodes; none leaves any group",
        Conflict = spec => spec.Mode.IsJob ? "label swarmnet.group: a job cannot be a member of a group" : null,
    });

    // Updates and images

    public static readonly ServiceOption<TimeSpan> UpdateDeadline = Add<TimeSpan>(new(
        "swarmnet.update-deadline", Duration("a positive duration", duration => duration > TimeSpan.Zero), "10m")
    {
        Flag = "--update-deadline",
        Help = "Time for an updated task to start running before it counts as failed",
    });

    public static readonly ServiceOption<int> UpdateCanary = Add<int>(new(
        "swarmnet.update-canary", Count(), "0")
    {
        Flag = "--update-canary",
        Help = "Number of canary tasks after which an update waits for service promote; 0 disables canaries",
    });

    public static readonly ServiceOption<PullPolicy> Pull = Add<PullPolicy>(new(
        "swarmnet.pull",
        Choice([("always", PullPolicy.Always), ("missing", PullPolicy.Missing), ("never", PullPolicy.Never)]),
        "always")
    {
        Flag = "--pull",
        Help = "When nodes pull an image that is not pinned to a digest",
        ActiveWhen = policy => policy != PullPolicy.Missing,
    });

    public static readonly ServiceOption<DockerSocketMode> DockerSocket = Add<DockerSocketMode>(new(
        "swarmnet.docker-socket", Choice(
        [
            ("cluster", DockerSocketMode.Cluster), ("read-only", DockerSocketMode.ReadOnly),
            ("inspect", DockerSocketMode.Inspect), ("engine", DockerSocketMode.Engine),
        ]))
    {
        Flag = "--docker-socket",
        Help = "Access through a mount of /var/run/docker.sock; if not set, inspect for a read-only mount, or cluster",
        ReplacesTasks = true,
        ActiveWhen = mode => mode != DockerSocketMode.Cluster,
    });

    // Security. SecurityFilters checks that a node allows these options.
    public static readonly ServiceOption<bool> Privileged = Add<bool>(new(
        "swarmnet.privileged", Switch, "false")
    {
        Flag = "--privileged",
        Help = "Run privileged containers, on nodes that allow privileged",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        // Some engines silently ignore the profile.
        Conflict = spec => spec.Template.Container.Profiles?.Seccomp is SeccompMode.Default or SeccompMode.Custom
            ? "label swarmnet.privileged: a privileged container has no seccomp profile: remove one of the two"
            : null,
    });

    public static readonly ServiceOption<ImmutableArray<HostDeviceMapping>> Devices =
        Add<ImmutableArray<HostDeviceMapping>>(new("swarmnet.devices", HostDeviceMapping.ListType)
        {
            Flag = "--device",
            Help = "Host device, on nodes that allow devices: /dev/fuse or /dev/sdb:/dev/data:r",
            ReplacesTasks = true,
        });

    public static readonly ServiceOption<bool> HostPid = Add<bool>(new(
        "swarmnet.pid", Choice([("host", true), ("private", false)]), "private")
    {
        Flag = "--pid",
        Help = "PID namespace of the tasks; host needs nodes that allow host-pid",
        ActiveWhen = isHost => isHost,
        ReplacesTasks = true,
    });

    public static readonly ServiceOption<string> AppArmorProfile = Add<string>(new(
        "swarmnet.apparmor-profile", Name(text => text.Length is > 0 and <= 256 && text.All(c => c is > ' ' and <= '~'),
            "the name of an AppArmor profile"))
    {
        Flag = "--apparmor-profile",
        Help = "Name of an AppArmor profile that is loaded on the nodes",
        ReplacesTasks = true,
        Conflict = spec => spec.Template.Container.Profiles?.AppArmor is not null
            ? "label swarmnet.apparmor-profile and ContainerSpec.Privileges.AppArmor are mutually exclusive"
            : null,
    });

    public static readonly ServiceOption<string> ServiceAccount = Add<string>(new(
        "swarmnet.service-account", Name(Namespaces.IsValid, "the name of a service account"))
    {
        Flag = "--service-account",
        Help = "Service account whose API token each task gets as a file; an empty value removes it",
        ReplacesTasks = true,
    });

    // Networking

    public static readonly ServiceOption<bool> BalanceBySource = Add<bool>(new(
        "swarmnet.balance", Choice([("roundrobin", false), ("source", true)]), "roundrobin")
    {
        Flag = "--balance",
        Help = "Load balancing method; source keeps each client address on one task",
    });

    public static readonly ServiceOption<bool> PublishNotReady = Add<bool>(new(
        "swarmnet.publish-not-ready", Switch, "false")
    {
        Flag = "--publish-not-ready",
        Help = "List tasks in DNS (tasks.NAME, dnsrr) before they are ready",
        ActiveWhen = isOn => isOn,
    });

    // Jobs

    public static readonly ServiceOption<string> Schedule = Add<string>(new(
        "swarmnet.schedule", Text("cron"))
    {
        Flag = "--schedule",
        Help = "Cron schedule of the job, such as '30 2 * * MON' or @daily; an empty value removes it",
        JobsOnly = true,
    });

    public static readonly ServiceOption<string> ScheduleTimeZone = Add<string>(new(
        "swarmnet.schedule.timezone", Text("zone"))
    {
        Flag = "--schedule-timezone",
        Help = "Time zone of the job's schedule, such as Europe/Berlin; UTC if not set",
        JobsOnly = true,
    });

    public static readonly ServiceOption<JobOverlap> ScheduleOverlap = Add<JobOverlap>(new(
        "swarmnet.schedule.concurrency",
        Choice([("allow", JobOverlap.Allow), ("forbid", JobOverlap.Forbid), ("replace", JobOverlap.Replace)]),
        "allow")
    {
        Flag = "--concurrency",
        Help = "Policy for a scheduled run that is due while another run is active",
        JobsOnly = true,
    });

    public static readonly ServiceOption<bool> RunMissed = Add<bool>(new(
        "swarmnet.schedule.missed", Choice([("run", true), ("skip", false)]), "run")
    {
        Flag = "--missed",
        Help = "Run or skip the last scheduled run that was missed while the cluster had no leader",
        JobsOnly = true,
    });

    public static readonly ServiceOption<bool> ScheduleSuspended = Add<bool>(new(
        "swarmnet.schedule.suspended", Switch, "false")
    {
        Flag = "--schedule-suspended",
        Help = "Skip scheduled runs; a run that has started continues",
        JobsOnly = true,
        ActiveWhen = isOn => isOn,
    });

    public static readonly ServiceOption<int?> BackoffLimit = Add<int?>(new(
        "swarmnet.backoff-limit", Optional(Count()))
    {
        Flag = "--backoff-limit",
        Help = "Failed tasks to tolerate before a job run fails; unlimited if not set",
        JobsOnly = true,
    });

    public static readonly ServiceOption<TimeSpan?> TimeToLive = Add<TimeSpan?>(new(
        "swarmnet.ttl-after-finished", Optional(Duration()))
    {
        Flag = "--ttl-after-finished",
        Help = "Time to keep a finished job, or the finished runs of a scheduled job",
        JobsOnly = true,
    });

    // Probes

    public static readonly ServiceOption<bool> KeepsUnhealthy = Add<bool>(new(
        "swarmnet.unhealthy", Choice([("replace", false), ("keep", true)]), "replace")
    {
        Flag = "--unhealthy",
        Help = "Replace a task that fails its health check, or keep it running without traffic",
        ActiveWhen = keeps => keeps,
        ReplacesTasks = true,
    });

    public static readonly ProbeOptions Readiness =
        AddProbe(new(ProbePurpose.Readiness, "ready", onFailure: "removed from load balancing", startPeriod: "10s"));

    public static readonly ProbeOptions Liveness =
        AddProbe(new(ProbePurpose.Liveness, "live", onFailure: "replaced", startPeriod: "0s"));

    public static readonly ProbeOptions Startup =
        AddProbe(new(ProbePurpose.Startup, "startup", onFailure: "replaced", startPeriod: "0s"));

    public static readonly ProbeOptions Primary =
        AddProbe(new(ProbePurpose.Role, "primary", onFailure: "removed from primary.SERVICE", startPeriod: "0s"));

    // Options that are declared with their feature.
    static ServiceOptions()
    {
        foreach (var option in GatewayOptions.All.Concat(HttpOptions.All).Concat(CanaryOptions.All)
            .Concat(NetworkPolicyOptions.All).Concat(PodOptions.All).Concat(ContainerOptions.All)
            .Concat(IdentityOptions.All).Concat(AutoscaleOptions.All).Concat(ActivationOptions.All)
            .Concat(IsolationOptions.All).Concat(ResourceOptions.All))
            ByLabel.Add(option.Label, option);
    }

    public static ServiceOption? Find(string label) =>
        ByLabel.TryGetValue(label, out var option)
            ? option
            : OptionByPrefix(Readiness, label) ?? OptionByPrefix(Liveness, label) ?? OptionByPrefix(Startup, label)
                ?? OptionByPrefix(Primary, label);

    /// <summary>Whether the labels make a one-shot of the service, even if no other service awaits it.</summary>
    public static bool DeclareOneShot(IReadOnlyDictionary<string, string>? labels) =>
        Run.Read(labels) is RunPolicy.OnChange or RunPolicy.EveryRelease;

    /// <summary>Treats an unknown label with a probe's prefix like the probe's first option. New specs cannot have such
    /// a label, but stored services may, and it must stay part of their task templates.</summary>
    private static ServiceOption<string?>? OptionByPrefix(ProbeOptions probe, string label) =>
        probe.HasLabel(label) ? probe.Targets[0] : null;

    private static string? RunConflict(ServiceSpec spec)
    {
        if (Schedule.IsSet(spec))
            return "label swarmnet.run: a job with a schedule is not a one-shot: remove one of the two labels";
        var restart = spec.Template.Restart?.Condition;
        return spec.Mode.IsJob || restart is RestartCondition.None or RestartCondition.OnFailure
            ? null
            : "label swarmnet.run: a one-shot must not restart after it completes: use the restart condition none or "
                + "on-failure";
    }

    private static ServiceOption<T> Add<T>(ServiceOption<T> option)
    {
        ByLabel.Add(option.Label, option);
        return option;
    }

    private static ProbeOptions AddProbe(ProbeOptions probe)
    {
        foreach (var option in probe.All)
            ByLabel.Add(option.Label, option);
        return probe;
    }
}
