using System.Globalization;
using Orchestrator.Control.Networks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Scheduling;

namespace Orchestrator.Manager.Api.Clustering;

internal static class ClusterMapper
{
    /// <summary>Ten times the actual capacity. A higher value is assumed to be a typo.</summary>
    private const double MaxOvercommit = 9;

    /// <summary>Reported only because clients expect it; nothing here depends on it.</summary>
    private const int ElectionTick = 10;
    private const int HeartbeatTick = 1;

    private const int MaxTaskHistory = 1000;
    private static readonly TimeSpan MinHeartbeat = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxHeartbeat = TimeSpan.FromHours(1);
    private static readonly TimeSpan MinLifetime = TimeSpan.FromHours(1);

    /// <param name="withTokens">true only for the endpoint that returns the join tokens</param>
    public static SwarmDto ToDto(Cluster cluster, ClusterTrust trust, bool withTokens) => new()
    {
        Id = cluster.Id.Value,
        Version = new() { Index = cluster.Meta.Version },
        CreatedAt = cluster.Meta.CreatedAt,
        UpdatedAt = cluster.Meta.UpdatedAt,
        Spec = ToDto(cluster.Spec),
        TlsInfo = trust.OfCluster,
        RootRotationInProgress = cluster.Rotation is not null,
        DefaultAddrPool = FreeSubnets.PoolsOf(cluster.Spec),
        SubnetSize = (uint)cluster.Spec.SubnetSize,
        DataPathPort = (uint)cluster.Spec.DataPort,
        JoinTokens = withTokens ? new() { Worker = cluster.WorkerToken, Manager = cluster.ManagerToken } : null,
    };

    /// <summary>Applies the request to the spec. Zero or missing values keep the current setting.</summary>
    /// <exception cref="ApiException">a value is invalid or unsupported</exception>
    public static ClusterSpec FromDto(SwarmSpecDto dto, ClusterSpec current)
    {
        RejectUnsupported(dto);
        var labels = Wire.Strings(dto.Labels);
        var read = current with
        {
            Labels = labels,
            Strategy = Strategy(labels),
            Overcommit = Overcommit(labels),
            TaskHistoryLimit = HistoryLimit(dto.Orchestration?.TaskHistoryRetentionLimit) ?? current.TaskHistoryLimit,
            HeartbeatPeriod = HeartbeatPeriod(dto.Dispatcher?.HeartbeatPeriod ?? 0) ?? current.HeartbeatPeriod,
            CertificateLifetime = Lifetime(dto.CaConfig?.NodeCertExpiry ?? 0) ?? current.CertificateLifetime,
            AutoLock = dto.EncryptionConfig?.AutoLockManagers ?? current.AutoLock,
            ForceRotate = OrKeep(dto.CaConfig?.ForceRotate, current.ForceRotate),
            SnapshotInterval = OrKeep(dto.Raft?.SnapshotInterval, current.SnapshotInterval),
            LogEntriesForSlowFollowers =
                OrKeep(dto.Raft?.LogEntriesForSlowFollowers, current.LogEntriesForSlowFollowers),
        };
        var problem = HeartbeatTimeouts.ProblemOf(read) ?? Rescheduling.ProblemOf(read)
            ?? MemoryPressure.ProblemOf(read) ?? UsagePlacement.Validate(read, current)
            ?? ClusterOpenPorts.ProblemOf(read) ?? ArchiveLimits.ProblemOf(read)
            ?? ServiceOptions.VolumeFailover.Validate(labels.GetValueOrDefault(ServiceOptions.VolumeFailover.Label));
        return problem is null ? PrometheusSettings.Read(read, current) : throw ApiException.Bad(problem);
    }

    private static SwarmSpecDto ToDto(ClusterSpec spec) => new()
    {
        Name = Cluster.DefaultName,
        Labels = spec.Labels,
        Orchestration = new() { TaskHistoryRetentionLimit = spec.TaskHistoryLimit },
        Raft = new()
        {
            SnapshotInterval = spec.SnapshotInterval,
            KeepOldSnapshots = 0,
            LogEntriesForSlowFollowers = spec.LogEntriesForSlowFollowers,
            ElectionTick = ElectionTick,
            HeartbeatTick = HeartbeatTick,
        },
        Dispatcher = new() { HeartbeatPeriod = Wire.Nanoseconds(spec.HeartbeatPeriod) },
        CaConfig = new()
        {
            NodeCertExpiry = Wire.Nanoseconds(spec.CertificateLifetime), ForceRotate = spec.ForceRotate,
        },
        EncryptionConfig = new() { AutoLockManagers = spec.AutoLock },
    };

    private static void RejectUnsupported(SwarmSpecDto dto)
    {
        if (dto.Name is not (null or "" or Cluster.DefaultName))
            throw ApiException.Bad($"swarm spec must be named \"{Cluster.DefaultName}\"");
        if (dto.CaConfig?.ExternalCas is { Count: > 0 })
            throw ApiException.NotImplemented("CAConfig.ExternalCAs: external CAs are not supported. To use your own "
                + "root CA, pass its certificate and key: swarmnet ca --rotate --ca-cert FILE --ca-key FILE");
        if (dto.TaskDefaults?.LogDriver is { Name.Length: > 0 })
            throw ApiException.NotImplemented("TaskDefaults.LogDriver: a log driver for all services is not available "
                + "yet: set it for each service");
    }

    private static SchedulingStrategy Strategy(ImmutableSortedDictionary<string, string> labels) =>
        ServiceOptions.Strategy.Validate(labels.GetValueOrDefault(ServiceOptions.Strategy.Label)) is { } problem
            ? throw ApiException.Bad(problem)
            : ServiceOptions.Strategy.Read(labels) ?? SchedulingStrategy.Spread;

    private static double Overcommit(ImmutableSortedDictionary<string, string> labels)
    {
        if (!labels.TryGetValue(LabelNames.Overcommit, out var text))
            return 0;
        return double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var share)
            && share is >= 0 and <= MaxOvercommit
            ? share
            : throw ApiException.Bad($"label {LabelNames.Overcommit}: must be a number from 0 to {MaxOvercommit}, "
                + "such as 0.1 for 10% overcommit");
    }

    private static int? HistoryLimit(long? limit) => limit switch
    {
        null => null,
        >= 0 and <= MaxTaskHistory => (int)limit.Value,
        _ => throw ApiException.Bad(
            $"Orchestration.TaskHistoryRetentionLimit: must be 0 to {MaxTaskHistory} old tasks per slot"),
    };

    private static TimeSpan? HeartbeatPeriod(long nanoseconds)
    {
        if (nanoseconds < 0)
            throw ApiException.Bad("heartbeat time period cannot be a negative duration");
        if (nanoseconds == 0)
            return null;
        var period = Wire.Time(nanoseconds, "Dispatcher.HeartbeatPeriod");
        return period >= MinHeartbeat && period <= MaxHeartbeat
            ? period
            : throw ApiException.Bad($"Dispatcher.HeartbeatPeriod: must be {MinHeartbeat.TotalSeconds} to "
                + $"{MaxHeartbeat.TotalSeconds} seconds");
    }

    private static TimeSpan? Lifetime(long nanoseconds)
    {
        if (nanoseconds == 0)
            return null;
        var lifetime = nanoseconds < 0 ? TimeSpan.Zero : Wire.Time(nanoseconds, "CAConfig.NodeCertExpiry");
        return lifetime >= MinLifetime
            ? lifetime
            : throw ApiException.Bad("minimum certificate expiry time is: 1h0m0s");
    }

    private static ulong OrKeep(ulong? requested, ulong current) => requested is null or 0 ? current : requested.Value;
}
