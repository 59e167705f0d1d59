namespace Orchestrator.Contracts;

public sealed record BackupRequestDto
{
    /// <summary>The secret passphrase that encrypts the backup.</summary>
    public string? Passphrase { get; set; }
}

/// <summary>Precedes the backup file in the request body; see <c>RestoreRequestReader</c>.</summary>
public sealed record RestoreRequestDto
{
    public string? Passphrase { get; set; }

    public string? ListenAddr { get; set; }

    public string? AdvertiseAddr { get; set; }
}

public sealed record RestoreResponseDto
{
    /// <summary>This host's node ID in the restored cluster.</summary>
    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    /// <summary>When the backup was taken. Later changes are lost.</summary>
    public DateTimeOffset TakenAt { get; set; }

    public int Services { get; set; }

    /// <summary>The number of managers that were demoted to workers.</summary>
    public int FormerManagers { get; set; }

    /// <summary>Autolock is on, with the unlock key from the time of the backup.</summary>
    public bool AutoLock { get; set; }

    /// <summary>When the cluster that wrote the backup was itself restored; absent if it never was.</summary>
    public DateTimeOffset? ForkedAt { get; set; }

    /// <summary>Scheduled jobs and backups wait for <c>POST /swarm/update?resumeSchedules=true</c>.</summary>
    public bool SchedulesHeld { get; set; }
}
