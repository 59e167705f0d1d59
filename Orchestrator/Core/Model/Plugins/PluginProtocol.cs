namespace Orchestrator.Core.Model;

/// <summary>All enabled plugins that run on every node. Agents keep it in memory only.</summary>
[MessagePackObject]
public sealed record PluginSet : ManagerMessage
{
    [Key(0)] public ImmutableArray<PluginRecord> Plugins { get; init; } = [];
}

/// <summary>The agent sends a <see cref="PluginReport"/> for each plugin that it has or is meant to run.</summary>
[MessagePackObject]
public sealed record PluginStreamRequest : StreamRequest
{
    /// <summary>Empty for all plugins.</summary>
    [Key(0)] public string Name { get; init; } = "";
}

[MessagePackObject]
public sealed record PluginReport
{
    public const int MaxBytes = 256 * 1024;

    [Key(0)] public required string Name { get; init; }

    /// <summary>Null if the plugin is missing or its files cannot be used.</summary>
    [Key(1)] public PluginManifest? Manifest { get; init; }

    [Key(2)] public PluginPhase Phase { get; init; }

    /// <summary>The reason for the phase; for a running plugin, a recent failure.</summary>
    [Key(3)] public string Error { get; init; } = "";

    /// <summary>Restarts after failures, since the plugin was last enabled or configured.</summary>
    [Key(4)] public int Restarts { get; init; }

    [Key(5)] public DateTimeOffset? Since { get; init; }

    /// <summary>The version of the <see cref="PluginRecord"/> that the node has applied; 0 for none.</summary>
    [Key(6)] public ulong RecordVersion { get; init; }

    /// <summary>Why the plugin's files are now unusable. The manifest may then come from the running process.</summary>
    [Key(7)] public string FileError { get; init; } = "";
}

public enum PluginPhase
{
    /// <summary>The files are usable, and the plugin is not meant to run here.</summary>
    Installed = 0,
    Starting = 1,
    Running = 2,

    /// <summary>It crashed or hung, and waits for its restart.</summary>
    Failed = 3,
    Missing = 4,

    /// <summary>Its manifest, permissions or settings prevent a start.</summary>
    Invalid = 5,

    /// <summary>Set by a manager: the node runs a version without plugins.</summary>
    Unsupported = 6,

    /// <summary>Set by a manager: the node did not respond.</summary>
    Unknown = 7,
}
