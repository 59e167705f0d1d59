using Orchestrator.Contracts;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The services and backup policies of a team.</summary>
internal static class Specs
{
    /// <summary>Three members with two volumes each, which backups stop.</summary>
    public const string Database = "db";

    /// <summary>One replica, which is backed up with a dump command.</summary>
    public const string Wiki = "wiki";

    /// <summary>Scales to zero, and is backed up live.</summary>
    public const string Site = "site";

    /// <summary>A scheduled job.</summary>
    public const string Report = "report";

    /// <summary>Has no volume. It is autoscaled, rebalanced and updated with canaries.</summary>
    public const string Web = "web";

    /// <summary>A global service with a budget.</summary>
    public const string Edge = "edge";

    /// <summary>Mounts a file of the project read-only, which binds it to a node.</summary>
    public const string Proxy = "proxy";

    /// <summary>Has a limited number of restart attempts, and never crashes.</summary>
    public const string Worker = "worker";

    public const string Zone = "zone";
    public const string InZone = "node.labels.zone==a";
    public const string Mistyped = "node.labels.zome==a";
    public const string ProjectFile = "/srv/project/nginx.conf";

    public const string DumpedVolume = "pages";
    public const string RepositorySecret = "repository";

    private const string Slot = "{{.Task.Slot}}";
    private const string EveryMinute = "* * * * *";

    public static ImmutableArray<string> Services { get; } = [Database, Wiki, Site, Report, Web, Edge, Proxy, Worker];

    /// <summary>A replica set that is written as separate services of one stack.</summary>
    public static ImmutableArray<string> Members { get; } = ["set_db1", "set_db2", "set_db3"];

    public static string NotOn(NodeId node) => $"node.id!={node}";

    /// <returns>the volumes that have a backup policy</returns>
    public static string[] PoliciesOf(string service) => service switch
    {
        Database => [$"data-{Slot}", $"wal-{Slot}"],
        Wiki => [DumpedVolume],
        Site => ["uploads"],
        PlainSpecs.Postgres => [PlainSpecs.ImageVolumeOf("", service, slot: 1)],
        PlainSpecs.Forum or PlainSpecs.Shop => [service],
        PlainSpecs.Files => [PlainSpecs.FolderVolumeOf(service)],
        _ => Members.Contains(service) ? [service] : [],
    };

    public static SimulatedLoad LoadOf(string service) =>
        new(Memory: service is Web or Edge or Proxy or Wiki or PlainSpecs.Cache ? 300 << 20 : 0);

    public static ServiceSpec New(string name, DataScenario scenario)
    {
        if (PlainSpecs.Services.Contains(name))
            return PlainSpecs.New(name, scenario);
        var budget = scenario.OneIn(3)
            ? StringMap.Empty
            : StringMap.Empty.Add(ServiceOptions.MaxUnavailable.Label, "1");
        var policy = new UpdatePolicy
        {
            Parallelism = Members.Contains(name) ? 1 : scenario.Any([1UL, 2UL]),
            FailureAction = scenario.Any([FailureAction.Pause, FailureAction.Rollback]),
        };
        var spec = name switch
        {
            Database => With(3, budget, $"data-{Slot}", $"wal-{Slot}"),
            Wiki => With(1, StringMap.Empty, DumpedVolume),
            Site => With(1, StringMap.Empty.Add(AutoscaleOptions.Policy.Label, "min=0,max=1")
                .Add(ActivationOptions.Idle.Label, "20s").Add(HttpOptions.Ports.Label, "80"), "uploads"),
            Report => With(1, StringMap.Empty.Add(ServiceOptions.Schedule.Label, EveryMinute)
                .Add(ServiceOptions.ScheduleOverlap.Label, "forbid"), "reports") with
            {
                Mode = new ServiceMode { Kind = ModeKind.ReplicatedJob, MaxConcurrent = 1, TotalCompletions = 1 },
            },
            Edge => With(0, StringMap.Empty.Add(ServiceOptions.MaxUnavailable.Label, "1")) with
            {
                Mode = new ServiceMode { Kind = ModeKind.Global },
            },
            Proxy => With(1, StringMap.Empty),
            Worker => With(3, budget),
            _ when Members.Contains(name) => With(1, StringMap.Empty.Add(StackLabels.Namespace, "set"), name),
            _ => With(3, budget.Add(AutoscaleOptions.Policy.Label, "min=3,max=5,cpu=50%,down-window=20s")
                .Add(ServiceOptions.AutoRebalance.Label, "auto").Add(HttpOptions.Ports.Label, "80")
                .Add(ServiceOptions.UpdateCanary.Label, "1").Add(CanaryOptions.Analysis.Label, "10s")),
        };
        if (name == Report)
            return spec;
        return spec with { Update = policy, Rollback = policy with { FailureAction = default } };

        ServiceSpec With(ulong replicas, ImmutableSortedDictionary<string, string> labels, params string[] volumes) =>
            new()
            {
                Name = name,
                Labels = labels,
                Mode = new ServiceMode { Replicas = replicas },
                Template = new TaskTemplate
                {
                    Container = new ContainerSpec
                    {
                        Image = GoodImageOf(name),
                        Mounts = name == Proxy
                            ? [new() { Type = MountType.Bind, Source = ProjectFile, Target = "/etc/nginx.conf", ReadOnly = true }]
                            : [.. volumes.Select(MountOf)],
                    },
                    Placement = new() { Constraints = scenario.OneIn(3) ? [] : [InZone] },
                    Restart = name == Worker ? new() { Condition = RestartCondition.OnFailure, MaxAttempts = 1 } : null,
                    Resources = new() { Reservations = new() { MemoryBytes = 128 << 20 } },
                },
            };
    }

    public static BackupPolicyDto PolicyOf(string volume, bool isScheduled)
    {
        var policy = new BackupPolicyDto
        {
            Repository = new()
            {
                Location = "s3:https://backups.invalid/bucket", PasswordSecret = RepositorySecret,
                AccessKeySecret = RepositorySecret, SecretKeySecret = RepositorySecret,
            },
            Schedule = isScheduled ? "*/2 * * * *" : null,
            KeepLast = 1,
        };
        return volume switch
        {
            DumpedVolume => policy with { Command = ["dump"] },
            "uploads" => policy with { Consistency = "live" },
            _ => policy with { MaxDowntime = (long)TimeSpan.FromSeconds(20).TotalNanoseconds },
        };
    }

    public static string GoodImageOf(string service) =>
        service == Report ? Images.Ends : RepositoryOf(service) + Images.Good;

    public static string BadImageOf(string service) => service switch
    {
        Report or Worker => GoodImageOf(service),
        Web => Images.ServesErrors,
        _ => RepositoryOf(service) + Images.Fails,
    };

    public static IEnumerable<Mount> VolumeMountsOf(TaskTemplate template) =>
        template.Container.Mounts.Where(mount => mount.Type == MountType.Volume);

    public static string Expand(string source, int slot) => source.Replace(Slot, $"{slot}", StringComparison.Ordinal);

    /// <summary>Managers rewrite a mount's source, so the checks derive the volume's name from the target. The members
    /// of a group have one target, and volumes that are named after them.</summary>
    public static string VolumeOf(string space, string service, Mount mount, int slot) => EngineNames.Of(
        space, PathNames.IsHostPath(mount.Source) ? mount.Source[..^9] : Members.Contains(service) ? service : mount.Target[1..].Replace("SLOT", $"{slot}", StringComparison.Ordinal));

    public static IEnumerable<string> VolumesOf(ServiceSpec spec, int slot) =>
        VolumeMountsOf(spec.Template).Select(mount => VolumeOf(spec.Namespace, spec.Name, mount, slot))
            .Concat(spec.Name is PlainSpecs.Files or PlainSpecs.Mail ? [EngineNames.Of(spec.Namespace, PlainSpecs.FolderVolumeOf(spec.Name))] : [])
            .Concat(PlainSpecs.HasImageVolume(spec.Name) ? [PlainSpecs.ImageVolumeOf(spec.Namespace, spec.Name, slot)] : []);

    public static IEnumerable<string> VolumesOf(ServiceSpec spec) =>
        Enumerable.Range(1, spec.Name == Database ? 3 : 1).SelectMany(slot => VolumesOf(spec, slot));

    /// <returns>the other volume of the same database member; null for other volumes</returns>
    public static string? PartnerOf(string volume) => EngineNames.DisplayName(volume).Split('-') switch
    {
        ["data", var slot] => EngineNames.Of(EngineNames.NamespaceOf(volume), $"wal-{slot}"),
        ["wal", var slot] => EngineNames.Of(EngineNames.NamespaceOf(volume), $"data-{slot}"),
        [PlainSpecs.Forum] => PlainSpecs.ImageVolumeOf(EngineNames.NamespaceOf(volume), PlainSpecs.Forum, slot: 1),
        [$"{PlainSpecs.Forum}.data", _] => EngineNames.Of(EngineNames.NamespaceOf(volume), PlainSpecs.Forum),
        _ => null,
    };

    private static string RepositoryOf(string service) =>
        Members.Contains(service) ? "db:" : PlainSpecs.IsDatabase(service) ? "postgres:" : "";

    private static Mount MountOf(string volume) => new()
    {
        Type = MountType.Volume, Source = volume,
        Target = Members.Contains(volume) ? "/data" : "/" + volume.Replace(Slot, "SLOT", StringComparison.Ordinal),
    };
}
