namespace Orchestrator.Core.Model;

/// <summary>What is known about the restores of one volume's backups. A restore test loads the newest dump into a
/// temporary container.</summary>
[MessagePackObject]
public sealed record RestoreTest
{
    /// <summary>The name under which the backups are recorded; see <see cref="BackupRun.Volume"/>.</summary>
    [Key(0)] public required string Volume { get; init; }

    /// <summary>When a test or a user's restore last succeeded.</summary>
    [Key(1)] public DateTimeOffset? WorkedAt { get; init; }

    /// <summary>When the last test that had a result began. A postponed test has none.</summary>
    [Key(2)] public DateTimeOffset? TestedAt { get; init; }

    /// <summary>The preset, repository and image of that test. A change needs a new test.</summary>
    [Key(3)] public string Subject { get; init; } = "";

    /// <summary>The service and revision whose settings that test used.</summary>
    [Key(4)] public string Revision { get; init; } = "";

    /// <summary>Why a dump could not be loaded. A successful test clears it, or one of another subject.</summary>
    [Key(5)] public string Error { get; init; } = "";

    /// <summary>Why the last test could neither load the dump nor show that it is faulty; otherwise empty.</summary>
    [Key(6)] public string Obstacle { get; init; } = "";

    [Key(7)] public bool IsRunning { get; init; }

    /// <summary>When the last attempt began.</summary>
    [Key(8)] public DateTimeOffset AttemptedAt { get; init; }

    /// <summary>The number of consecutive attempts that were postponed.</summary>
    [Key(9)] public int Postponements { get; init; }

    /// <summary>Why the last attempt was postponed, as for lack of memory; otherwise empty.</summary>
    [Key(10)] public string Waiting { get; init; } = "";
}
