namespace Orchestrator.Tests.Integration.Applications;

/// <summary>
/// A Compose project, which is deployed as the stack <c>app</c>, with the shell commands of its administrator and its
/// client. The client finds the address of a host in <c>$HOST</c>, and its scripts in <c>$CLIENTS</c>.
/// </summary>
internal sealed record Application
{
    /// <summary>The project's folder in Testdata/applications.</summary>
    public required string Folder { get; init; }

    /// <summary>Entries of scripts/lab-cache.</summary>
    public required ImmutableArray<string> Images { get; init; }

    /// <summary>The services that keep running.</summary>
    public required ImmutableArray<string> Services { get; init; }

    public required ComposeChange Update { get; init; }

    /// <summary>The administrator's command after the first deployment, which is retried until it succeeds.</summary>
    public string SetUp { get; init; } = "true";

    /// <summary>Each gets a backup policy. The node of the first one is drained, and its next node reboots.</summary>
    public required ImmutableArray<string> Volumes { get; init; }

    /// <summary>The administrator's commands after the policies are set, one per line.</summary>
    public string Configure { get; init; } = "";

    /// <summary>The administrator's commands, one per line.</summary>
    public required string Backup { get; init; }

    /// <summary>The administrator's commands, one per line.</summary>
    public required string Restore { get; init; }

    /// <summary>The client runs in the stack's network, because it must resolve the names of services.</summary>
    public bool HasInternalClient { get; init; }

    /// <summary>A restarted server reports an object as missing until it has reconnected to enough of its peers.</summary>
    public bool HasQuorumReads { get; init; }

    /// <summary>The client's first command, which is retried until it succeeds.</summary>
    public string Prepare { get; init; } = "true";

    /// <summary>Stores the number <c>$N</c>, and succeeds only if the application has acknowledged it.</summary>
    public required string Write { get; init; }

    /// <summary>Prints the stored numbers, one per line.</summary>
    public required string Read { get; init; }
}

/// <summary>A replacement of text in the Compose file, and the services whose containers it must replace.</summary>
internal sealed record ComposeChange(string Before, string After, ImmutableArray<string> Services);
