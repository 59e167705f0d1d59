namespace Orchestrator.Contracts;

/// <summary>A service whose completion another one awaits, or that has the label <c>swarmnet.run</c>.</summary>
public sealed record OneShotDto
{
    public const string Failed = "failed";
    public const string Skipped = "skipped";

    /// <summary>waiting, running, completed, failed, or skipped if its present version does not run.</summary>
    public string State { get; set; } = "";

    /// <summary>The last runs, oldest first.</summary>
    public IReadOnlyList<OneShotRunDto> Runs { get; set; } = [];
}

public sealed record OneShotRunDto
{
    public DateTimeOffset RequestedAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    /// <inheritdoc cref="JobRunDto.Outcome"/>
    public string Outcome { get; set; } = "";

    /// <summary>The service's revision with the run's spec.</summary>
    public ulong Revision { get; set; }

    /// <summary>Absent if the run's revision has expired.</summary>
    public string? Image { get; set; }

    /// <summary>Why a deployment, rotation or deploy webhook has started it.</summary>
    public string? Reason { get; set; }

    /// <summary>The stack has returned to a version from before this run.</summary>
    public bool Abandoned { get; set; }
}

/// <summary>What a deployment, rollback or deploy webhook does with a one-shot.</summary>
public sealed record OneShotVerdictDto
{
    public const string Run = "run";
    public const string Continue = "continue";
    public const string Skip = "skip";

    public string Service { get; set; } = "";

    public string Namespace { get; set; } = "";

    /// <summary><c>run</c>, <c>skip</c>, or <c>continue</c> for a run that is already under way.</summary>
    public string Action { get; set; } = "";

    public string Reason { get; set; } = "";

    /// <summary>The run only repeats the last one, which has completed with the same inputs.</summary>
    public bool Routine { get; set; }
}

/// <summary>A project path that a one-shot mounts from its node, as the client has found it.</summary>
public sealed record ProjectFilesDto
{
    /// <summary>As in the mount.</summary>
    public string? Source { get; set; }

    /// <summary>Relative to the project folder.</summary>
    public string? Name { get; set; }

    /// <summary><c>METHOD:HEX</c>; absent if the files cannot be compared.</summary>
    public string? Digest { get; set; }

    /// <summary>The last change of any entry; absent if the digest ignores what tasks write.</summary>
    public DateTimeOffset? ChangedAt { get; set; }

    /// <summary>Why there is no digest.</summary>
    public string? Problem { get; set; }
}
