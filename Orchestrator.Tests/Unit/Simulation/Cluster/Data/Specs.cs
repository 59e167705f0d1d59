using Orchestrator.Contracts;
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

    public const string DumpedVolume = "pages";
    public const string RepositorySecret = "repository";

    private const string Slot = "{{.Task.Slot}}";
    private const string EveryMinute = "* * * * *";

    public static ImmutableArray<string> Services { get; } = [Database, Wiki, Site, Report, Web];

    public static ImmutableArray<string> Policies { get; } = [$"data-{Slot}", $"wal-{Slot}", DumpedVolume, "uploads"];

    public static ServiceSpec New(string name, DataScenario scenario)
    {
        var budget = scenario.OneIn(3)
            ? StringMap.Empty
            : StringMap.Empty.Add(ServiceOptions.MaxUnavailable.Label, "1");
        var policy = new UpdatePolicy
        {
            Parallelism = scenario.Any([1UL, 2UL]),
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
                    Container = new ContainerSpec { Image = GoodImageOf(name), Mounts = [.. volumes.Select(MountOf)] },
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

    public static string GoodImageOf(string service) => service == Report ? Images.Ends : Images.Good;

    public static string Expand(string source, int slot) => source.Replace(Slot, $"{slot}", StringComparison.Ordinal);

    /// <summary>Managers rewrite a mount's source, so the checks derive the volume's name from the target.</summary>
    public static string VolumeOf(string space, Mount mount, int slot) =>
        EngineNames.Of(space, mount.Target[1..].Replace("SLOT", $"{slot}", StringComparison.Ordinal));

    public static IEnumerable<string> VolumesOf(ServiceSpec spec, int slot) =>
        spec.Template.Container.Mounts.Select(mount => VolumeOf(spec.Namespace, mount, slot));

    public static IEnumerable<string> VolumesOf(ServiceSpec spec) =>
        Enumerable.Range(1, spec.Name == Database ? 3 : 1).SelectMany(slot => VolumesOf(spec, slot));

    /// <returns>the other volume of the same database member; null for other volumes</returns>
    public static string? PartnerOf(string volume) => EngineNames.Plain(volume).Split('-') is [var kind, var slot]
        ? EngineNames.Of(EngineNames.NamespaceOf(volume), $"{(kind == "data" ? "wal" : "data")}-{slot}")
        : null;

    private static Mount MountOf(string volume) => new()
    {
        Type = MountType.Volume, Source = volume, Target = "/" + volume.Replace(Slot, "SLOT", StringComparison.Ordinal),
    };
}
